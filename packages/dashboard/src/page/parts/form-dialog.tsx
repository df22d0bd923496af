/** A form in a modal dialog. It opens when it is rendered, and Escape or Cancel closes it. */
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useRef } from 'preact/hooks';
import { FormContext, useFormState, Wrong } from './form-state.tsx';

interface Props {
  readonly title: string;
  /** The label of the submit button; without it, the dialog can only be closed. */
  readonly action: string | undefined;
  /** The form cannot be submitted yet. */
  readonly isDisabled?: boolean;
  /** The dialog closes if this resolves, and shows the error if it rejects. */
  readonly onSubmit: (fields: FormData) => Promise<void>;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function FormDialog({ title, action, isDisabled, onSubmit, onClose, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const form = useFormState();
  const id = useId();
  const close = (): void => dialog.current?.close();
  useEffect(() => dialog.current?.showModal(), []);
  return (
    <dialog ref={dialog} class="question" aria-labelledby={id} onClose={onClose}>
      <form
        ref={form.element}
        onSubmit={event => {
          event.preventDefault();
          const fields = new FormData(event.currentTarget);
          void form.run(() => onSubmit(fields).then(close));
        }}
      >
        <FormContext value={form}>
          <h2 id={id}>{title}</h2>
          {children}
          <Wrong />
          <div class="actions">
            <button type="button" onClick={close}>
              Cancel
            </button>
            {action !== undefined && (
              <button type="submit" class="primary" disabled={isDisabled}>
                {action}
              </button>
            )}
          </div>
        </FormContext>
      </form>
    </dialog>
  );
}
