/** Makes passwords for devices. */
import { systemRandom } from '@godwit/runtime';

/** Returns 24 random letters and digits, which need no escape in any program. */
export function newPassword(): string {
  return btoa(String.fromCharCode(...systemRandom.bytes(18))).replace(/[+/]/g, 'x');
}
