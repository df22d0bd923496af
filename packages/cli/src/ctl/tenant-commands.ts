/** The `ctl` commands that list the tenants and remove one. */
import { type ApiAnswer, tenantCountTexts, tenantLeftText } from '@godwit/admin/internal';
import { withProgress } from '../progress.ts';
import { UsageError } from '../usage-error.ts';
import { type CtlCommand, listing, option, paging, print, say } from './ctl-command.ts';
import { isConfirmed, removalOptions } from './remove-many.ts';

type Removal = ApiAnswer<'delete /tenants'>;

export const tenantCommands: readonly CtlCommand[] = [
  listing({
    usage: 'tenants',
    summary: 'what the clients of each mount point use',
    route: 'get /tenants',
    options: [
      ...paging,
      option('--search <text>', 'part of the mount point'),
      option('--sort <figure>', 'the largest first, as by messagesIn or storedBytes'),
    ],
    columns: [
      'mountPoint',
      'connections',
      'messagesIn',
      'bytesIn',
      'messagesOut',
      'bytesOut',
      'refusals',
      'pauses',
      'storedBytes',
    ],
  }),
  {
    usage: 'remove-tenant <mountPoint>',
    summary: 'removes the users and the data of a tenant',
    options: removalOptions,
    async run(api, [mountPoint], { dryRun, yes, json }) {
      const remove = (isDry: boolean): Promise<Removal> =>
        withProgress(
          isDry ? 'counting' : 'removing',
          api.call('delete /tenants', { query: { mountPoint, dryRun: isDry } }),
        );
      if (!dryRun && !yes) {
        const { counts } = await remove(true);
        process.stderr.write(`${list(`${mountPoint} has`, tenantCountTexts(counts))}\n`);
        if (!(await isConfirmed()))
          throw new UsageError('nothing was removed; answer yes, or give --yes');
      }
      const removal = await remove(dryRun === true);
      if (json) print(removal);
      else {
        const isEmpty = Object.values(removal.counts).every(count => count === 0);
        say(
          isEmpty
            ? `${mountPoint} has nothing to remove. "godwit ctl tenants" lists the tenants.`
            : list(
                dryRun ? `${mountPoint} has` : `Removed from ${mountPoint}`,
                tenantCountTexts(removal.counts),
              ),
        );
        say(
          list(
            'What may remain after the removal',
            removal.remains.map(({ what, until }) => `${what}, until ${until}`),
          ),
        );
      }
      if (!dryRun && !removal.isComplete) throw new Error(tenantLeftText);
    },
  },
];

function list(heading: string, lines: readonly string[]): string {
  return [`${heading}:`, ...lines].join('\n  ');
}
