/** Lists the stored rule sets. */
import { type RuleSetSummary, settingsApi } from '../../api/settings.ts';
import { count } from '../../format/units.ts';
import { useResource } from '../../live/resource.ts';
import { type Column, LongList } from '../../parts/long-list.tsx';
import { AccessWarnings } from '../../parts/problems/alarms.tsx';
import { SearchField } from '../../parts/search-field.tsx';
import { Empty, Failed, Loading } from '../../parts/states.tsx';
import { linkTo, place } from '../../router.ts';
import { mayGrant } from '../../session.ts';

const columns: readonly Column<RuleSetSummary>[] = [
  {
    title: 'Name',
    cell: ({ name }) => <a href={linkTo('/rule-set', { name })}>{name}</a>,
  },
  { title: 'Description', cell: ({ description }) => description },
  { title: 'Rules', isNumber: true, cell: ({ ruleCount }) => count(ruleCount) },
];

const reach = {
  all: 'These rules join those of the rule file. Deny beats allow, and what no rule allows is refused.',
  users: 'These rules bind the stored users. Deny beats allow, and what no rule allows is refused.',
  none: 'Rule sets are not in use. To use them, set acl.store = true in the configuration.',
} as const;

export function RuleSets() {
  const { data, error, reload } = useResource('first', signal =>
    settingsApi.ruleSets({ limit: 1 }, signal),
  );
  const search = place.value.query.get('search') ?? '';
  return (
    <>
      <header class="head">
        <h1>Rule sets</h1>
        {mayGrant.value && data && data.appliesTo !== 'none' && (
          <div class="actions">
            <a class="button" href={linkTo('/rule-set')}>
              New rule set
            </a>
          </div>
        )}
      </header>
      <AccessWarnings />
      {error ? <Failed why={error} retry={reload} /> : !data && <Loading />}
      {data && (
        <>
          <p class="about quiet">{reach[data.appliesTo]}</p>
          <search class="filters">
            <SearchField label="Search" />
          </search>
          <LongList
            label="Rule sets"
            noun="rule set"
            list={search}
            columns={columns}
            keyOf={({ name }) => name}
            load={(offset, limit, signal) =>
              settingsApi.ruleSets({ search, offset, limit }, signal)
            }
            empty={<Empty title={search === '' ? 'No rule sets' : 'No matching rule sets'} />}
          />
        </>
      )}
    </>
  );
}
