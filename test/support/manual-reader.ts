/** Follows the shell examples of one page on an empty machine, with a broker when they need one. */
import { ok } from 'node:assert/strict';
import { eventually } from '@godwit/testkit';
import {
  type Exchange,
  godwitCallsOf,
  isShownAs,
  programsOf,
  type ShellExample,
} from '../../tools/docs/shell-examples.ts';
import { EmptyMachine } from './empty-machine.ts';

const NEEDS_BROKER =
  /^(godwit (ctl|top|pub|sub|bench|probe|store)|godwit-conformance|mosquitto_[ps]ub|curl)\b/;
/** Commands that run until the reader stops them. */
const ENDLESS =
  /^((godwit |mosquitto_)sub(?!.* -[CEW]\b)|godwit (top|ctl (events|trace))(?!.* --(count|seconds)\b))/;
/** The reader's answer to every prompt for a password. */
const PASSWORD = 'secret\n';
/** Exit code of `timeout` for a command that was still running. */
const STILL_RUNNING = 124;
const LAG_MS_MAX = 60_000;

/** The arguments of a broker that the page takes for granted. */
const USUAL_ARGUMENTS = `--admin $(
  if [ -f godwit.toml ]; then echo -c godwit.toml
  elif [ -f /etc/godwit/godwit.toml ]; then echo -c /etc/godwit/godwit.toml
  else echo --data-dir /var/lib/godwit; fi)`;

export class ManualReader implements AsyncDisposable {
  readonly #machine = new EmptyMachine();
  /** `stopped`: by the page, so the broker stays down until the page starts it. */
  #broker: 'none' | 'running' | 'stopped' = 'none';

  /** Saves the example's files. A new configuration takes effect with the next broker. */
  async save({ files }: ShellExample): Promise<void> {
    for (const { path, text } of files) {
      await this.#machine.write(path, text);
      if (path.endsWith('godwit.toml') && this.#broker === 'running') await this.#stop('none');
    }
  }

  /** @throws Error if a command fails, or prints something else than the page shows */
  async follow({ given, exchanges }: ShellExample): Promise<void> {
    for (const command of given?.split('\n') ?? []) await this.#type(command.trim(), false);
    for (const exchange of exchanges) await this.#exchange(exchange);
  }

  async #exchange({ commands, output }: Exchange): Promise<void> {
    const attempt = async (): Promise<void> => {
      let printed = '';
      for (const command of commands) printed += await this.#type(command, output !== undefined);
      const isRight = output === undefined || isShownAs(printed, output);
      ok(isRight, `${commands.join('\n')}\nprinted:\n${printed}\nThe page shows:\n${output}`);
    };
    // What a running broker shows may lag behind the commands before, so a reader looks again.
    await (output !== undefined && this.#broker === 'running'
      ? eventually(attempt, LAG_MS_MAX)
      : attempt());
  }

  /** @param mayFail true if the page shows the output, which may be that of a refusal */
  async #type(command: string, mayFail: boolean): Promise<string> {
    const programs = programsOf(command).map(words => words.join(' '));
    const action = /^systemctl (\w+) godwit$/.exec(programs[0])?.[1];
    if (action !== undefined) return this.#service(action);
    if (godwitCallsOf(command)[0]?.[0] === 'serve') {
      return this.#serve(command.replace(/^npm start( --(?= ))?/, 'godwit serve'));
    }
    if (this.#broker === 'none' && programs.some(program => NEEDS_BROKER.test(program))) {
      await this.#service('start');
    }
    const isEndless = ENDLESS.test(programs[0]);
    // Without this, curl also succeeds when the server answers with an error.
    const strict = command.replace(/\bcurl /, 'curl --fail-with-body --no-progress-meter ');
    const line = isEndless ? `timeout 2 ${strict}; [ $? = ${STILL_RUNNING} ]` : strict;
    if (mayFail) return (await this.#machine.run(line, PASSWORD)).output;
    return this.#machine.must(line, PASSWORD);
  }

  /** Does to the broker what `systemctl` does to the service. */
  async #service(action: string): Promise<string> {
    if (action === 'start' || action === 'restart' || this.#broker === 'none') {
      await this.#serve(`godwit serve ${USUAL_ARGUMENTS}`);
    }
    if (action === 'stop') await this.#stop('stopped');
    return action === 'reload' ? this.#machine.must('kill -HUP $broker') : '';
  }

  /** Replaces the broker. @returns its standard output */
  async #serve(command: string): Promise<string> {
    await this.#stop('none');
    await this.#machine.must(`: > /run/broker; ${command} > /run/broker 2> /run/log & broker=$!`);
    const listening = await this.#machine.must(
      'until grep -q listening /run/broker || ! kill -0 $broker; do sleep 0.05; done; ' +
        'grep -q listening /run/broker && cat /run/broker || ! cat /run/log',
    );
    this.#broker = 'running';
    return listening;
  }

  async #stop(next: 'none' | 'stopped'): Promise<void> {
    if (this.#broker === 'running') await this.#machine.must('kill $broker; wait $broker');
    this.#broker = next;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#machine[Symbol.asyncDispose]();
  }
}
