/** The sign-in page. */
import { useSignal } from '@preact/signals';
import { Godwit } from './parts/icon.tsx';
import { signIn } from './session.ts';
import './sign-in.css';

export function SignIn() {
  const error = useSignal('');
  const isBusy = useSignal(false);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    isBusy.value = true;
    error.value = '';
    try {
      await signIn(String(form.get('username')), String(form.get('password')));
    } catch (failure) {
      error.value = (failure as Error).message;
      isBusy.value = false;
    }
  };
  return (
    <main class="sign-in">
      <div class="flat">
        <Godwit size={96} />
      </div>
      <form onSubmit={event => void submit(event)}>
        <h1>Godwit</h1>
        <p class="quiet">Sign in to the broker at {location.host}.</p>
        <label class="field">
          Name
          <input
            name="username"
            required
            maxLength={253}
            autocomplete="username"
            autocapitalize="none"
            spellcheck={false}
            autofocus
          />
        </label>
        <label class="field">
          Password
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
        <p class="wrong" role="alert">
          {error.value}
        </p>
        <button type="submit" class="primary" disabled={isBusy.value}>
          Sign in
        </button>
      </form>
    </main>
  );
}
