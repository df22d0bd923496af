/** Sends an alarm to `sys.alarmWebhook` straight from memory, so that it needs no room on the disk. */
import { urlCredentials } from '@godwit/runtime';

const timeoutMs = 10_000;

/** Rejects unless the answer has a status of 2xx. The error never contains the URL, which may be secret. */
export async function postAlarm(webhook: string, body: string): Promise<void> {
  const url = new URL(webhook);
  const headers = new Headers({ 'content-type': 'application/json' });
  if (url.username !== '' || url.password !== '') {
    const { username = '', password = '' } = urlCredentials(url);
    const credentials = Buffer.from(`${username}:${password}`);
    headers.set('authorization', `Basic ${credentials.toString('base64')}`);
    Object.assign(url, { username: '', password: '' });
  }
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await fetch(url, {
    method: 'POST',
    headers,
    body,
    signal,
    redirect: 'manual',
  }).catch(error => {
    throw error.cause ?? error;
  });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`it has answered with status ${response.status}`);
}
