/** Shows whether a client is allowed, and which authenticator or rule decides. */
import { useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { Explanation } from '../../api/answers.ts';
import { api } from '../../api/api.ts';
import { SideForm, textOf } from '../../parts/side-form.tsx';
import { SimpleTable } from '../../parts/simple-table.tsx';
import { Empty, Failed } from '../../parts/states.tsx';
import { TextField } from '../../parts/text-field.tsx';
import { place } from '../../router.ts';
import { mayWrite, mountPoints } from '../../session.ts';
import './explain.css';
import type { ApiBody } from '@godwit/admin/internal';

type Question = ApiBody<'post /explain'>;

const questions = {
  publish: 'Publish to a topic',
  subscribe: 'Subscribe to a filter',
  receive: 'Receive from a topic',
  connect: 'Connect',
} as const;

/** @param ruleSet an unsaved rule set that takes the place of the stored one */
function useExplanation(ruleSet?: Question['ruleSet']) {
  const answer = useSignal<Explanation | null>(null);
  const error = useSignal<string | null>(null);
  const explain = async (fields: FormData): Promise<void> => {
    // Leave out empty fields.
    const said = [...fields.keys()].filter(name => textOf(fields, name) !== '');
    const question = Object.fromEntries(said.map(name => [name, textOf(fields, name)]));
    try {
      answer.value = await api.explain({
        ...question,
        qos: Number(question.qos ?? 0),
        ruleSet,
      } as Question);
      error.value = null;
    } catch (failure) {
      answer.value = null;
      error.value = (failure as Error).message;
    }
  };
  return { answer, error, explain };
}

/** Asks what the unsaved rules would decide. */
export function RuleTest({ ruleSet }: { readonly ruleSet: NonNullable<Question['ruleSet']> }) {
  const { answer, error, explain } = useExplanation(ruleSet);
  useEffect(() => {
    answer.value = null;
  }, [ruleSet.document]);
  return (
    <SideForm title="Test before saving" onSubmit={explain}>
      <Question />
      <div aria-live="polite">
        {error.value !== null && <Failed why={error.value} />}
        {answer.value !== null && <Answer {...answer.value} />}
      </div>
    </SideForm>
  );
}

export function Explain() {
  const { answer, error, explain } = useExplanation();
  return (
    <>
      <header class="head">
        <h1>Permissions</h1>
      </header>
      <div class="beside">
        <section aria-live="polite">
          {error.value !== null && <Failed why={error.value} />}
          {answer.value !== null && <Answer {...answer.value} />}
          {answer.value === null && error.value === null && (
            <Empty title="May a client do this?">
              Ask, and see which rule decides. Nothing is published, and nobody connects.
            </Empty>
          )}
        </section>
        <SideForm title="Ask" isWanted onSubmit={explain}>
          <Question />
        </SideForm>
      </div>
    </>
  );
}

function Question() {
  const question = useSignal<keyof typeof questions>('publish');
  const asked = place.peek().query;
  const isConnect = question.value === 'connect';
  return (
    <>
      <label class="field">
        May it
        <select
          name="question"
          value={question.value}
          onChange={event => {
            question.value = event.currentTarget.value as keyof typeof questions;
          }}
        >
          {Object.entries(questions).map(([name, title]) => (
            <option key={name} value={name}>
              {title}
            </option>
          ))}
        </select>
      </label>
      {question.value === 'receive' && (
        <p class="quiet small">Whether a subscription that matches this topic gets its messages.</p>
      )}
      {!isConnect && <TextField label="Topic" name="topic" isRequired isVerbatim />}
      <TextField
        label="Client identifier"
        name="clientId"
        value={asked.get('clientId')}
        placeholder="Any"
      />
      <TextField
        label="User name, if it is not connected"
        name="username"
        value={asked.get('username')}
      />
      {mountPoints.value.length > 0 && (
        <TextField label="Tenant, by its mount point" name="mountPoint" placeholder="Any" />
      )}
      <TextField label="Listener, by name or port" name="listener" placeholder="Any" />
      {isConnect && mayWrite.value && (
        <label class="field">
          Password, to be checked
          <input name="password" type="password" autocomplete="off" />
        </label>
      )}
      <div class="actions">
        {!isConnect && (
          <label class="inline">
            QoS
            <select name="qos">
              <option>0</option>
              <option>1</option>
              <option>2</option>
            </select>
          </label>
        )}
        <button type="submit" class="primary">
          Ask
        </button>
      </div>
    </>
  );
}

function Answer({ isAllowed, why, detail = why, qosMax, steps }: Explanation) {
  return (
    <>
      <div class={isAllowed ? 'verdict' : 'verdict refused'}>
        <h2>{isAllowed ? 'Allowed' : 'Refused'}</h2>
        <p>{detail}</p>
        {qosMax !== null && <p>Up to QoS {qosMax}</p>}
      </div>
      {steps.length > 0 && (
        <SimpleTable
          label="Authenticators, in the order asked"
          rows={steps}
          keyOf={({ authenticator }) => authenticator}
          columns={[
            { title: 'Asked', cell: ({ authenticator }) => authenticator },
            { title: 'Said', cell: ({ verdict }) => verdicts[verdict] },
            { title: 'Why', cell: ({ why: reason }) => reason },
          ]}
        />
      )}
    </>
  );
}

const verdicts = { allow: 'yes', deny: 'no', ignore: 'cannot tell', error: 'failed' } as const;
