/** A confirmation dialog for irreversible actions. */
import { signal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import './question.css';

interface Question {
  readonly title: string;
  /** Describes the action's consequences. */
  readonly text: string;
  /** The label of the confirm button. */
  readonly action: string;
  readonly answer: (isMeant: boolean) => void;
}

const question = signal<Question | null>(null);

// Navigating away counts as no.
addEventListener('hashchange', () => {
  question.value?.answer(false);
  question.value = null;
});

/** @returns whether the user confirmed */
export function ask(title: string, text: string, action: string): Promise<boolean> {
  return new Promise(answer => {
    question.value = { title, text, action, answer };
  });
}

export function QuestionDialog() {
  const dialog = useRef<HTMLDialogElement>(null);
  const { value } = question;
  useEffect(() => {
    if (value !== null) dialog.current?.showModal();
  }, [value]);
  if (value === null) return null;
  const close = (): void => {
    value.answer(dialog.current?.returnValue === 'yes');
    question.value = null;
  };
  return (
    <dialog ref={dialog} class="question" aria-labelledby="question" onClose={close}>
      <form method="dialog">
        <h2 id="question">{value.title}</h2>
        <p>{value.text}</p>
        <div class="actions">
          <button type="submit" value="no">
            Cancel
          </button>
          <button type="submit" value="yes" class="danger">
            {value.action}
          </button>
        </div>
      </form>
    </dialog>
  );
}
