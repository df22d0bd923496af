/** What a device needs to connect: its password, the root certificate and a program from the manual. */
import { type DeviceSettings, devicePage, devicePrograms } from '../../format/device-programs.ts';
import { addedDevice } from '../../live/added-device.ts';
import { useResource } from '../../live/resource.ts';
import { Choice } from '../../parts/choice.tsx';
import { copyText } from '../../parts/clipboard.ts';
import { attempt } from '../../parts/notices.tsx';
import { saveFile } from '../../parts/save-file.ts';
import { Failed, Loading } from '../../parts/states.tsx';
import { place, refine } from '../../router.ts';
import { DeviceAttempts } from './device-attempts.tsx';
import { allPages, textOf } from './manual-texts.ts';
import { Markdown } from './markdown.tsx';

export interface Device extends DeviceSettings {
  readonly username: string;
  /** The mount point of its tenant; empty without one. */
  readonly mountPoint: string;
  /** The root certificate in PEM, if the broker has it. */
  readonly authority: string | undefined;
}

/** The top of a new device's page. */
export function NewDevice(device: Device) {
  const { password } = device;
  const close = (): void => {
    addedDevice.value = null;
  };
  return (
    <section class="connect-device new-device">
      <div class="section-head">
        <h2>Connect this device</h2>
        <button type="button" onClick={close}>
          Done
        </button>
      </div>
      {password === null ? (
        <p>This listener needs no login. Run the program, and the device appears here.</p>
      ) : (
        <p class="words">
          Its password is <code>{password}</code>, and the program has it. Copy one of them now,
          because the broker keeps only a hash.
        </p>
      )}
      <DeviceSetup {...device} />
    </section>
  );
}

export function DeviceSetup(device: Device) {
  return (
    <>
      {device.hasTls && <Authority pem={device.authority} />}
      {!device.hasTls && device.password !== null && (
        <p>This listener has no TLS, so the password travels unencrypted.</p>
      )}
      <section>
        <h2>Attempts</h2>
        <DeviceAttempts {...device} />
      </section>
      <Program {...device} />
    </>
  );
}

function Authority({ pem }: { readonly pem: string | undefined }) {
  if (pem === undefined)
    return (
      <p>
        Get the root certificate from whoever has issued the broker’s, and save it as{' '}
        <code>ca.pem</code>.
      </p>
    );
  return (
    <p>
      <button type="button" onClick={() => saveFile('ca.pem', pem)}>
        Download ca.pem
      </button>{' '}
      Put it beside the program.
    </p>
  );
}

function Program(settings: Device) {
  const { data, error, reload } = useResource('programs', () =>
    Promise.all([allPages(), textOf(devicePage)]),
  );
  if (data === undefined) return error ? <Failed why={error} retry={reload} /> : <Loading />;
  const [pages, text] = data;
  const programs = devicePrograms(text, settings);
  const chosen = place.value.query.get('language');
  const program = programs.find(({ language }) => language === chosen) ?? programs.at(0);
  if (program === undefined) return null;
  return (
    <section>
      <h2>Program</h2>
      <div class="actions">
        <Choice
          label="Language"
          options={programs.map(({ language }) => [language, language] as const)}
          value={program.language}
          onChoice={language => refine({ language })}
        />
        <button type="button" onClick={() => void attempt('Copied', () => copyText(program.code))}>
          Copy
        </button>
      </div>
      <Markdown page={devicePage} pages={pages} text={program.section} />
    </section>
  );
}
