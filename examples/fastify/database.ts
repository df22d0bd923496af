/** Stands in for the application's database. A real one hashes passwords and expires tickets. */
import { randomUUID } from 'node:crypto';

const users = new Map([
  ['editor', { password: 'editor-password', rooms: ['rooms/lobby', 'rooms/staff'] }],
  ['guest', { password: 'guest-password', rooms: ['rooms/lobby'] }],
]);

export class Database {
  readonly history: string[] = [];
  readonly #usersByTicket: Map<string, string> = new Map();

  /** Returns a new ticket, or undefined for a wrong name or password. */
  async logIn(name: string, password: string): Promise<string | undefined> {
    if (users.get(name)?.password !== password) return undefined;
    const ticket = randomUUID();
    this.#usersByTicket.set(ticket, name);
    return ticket;
  }

  async logOut(ticket = ''): Promise<void> {
    this.#usersByTicket.delete(ticket);
  }

  async userOf(ticket = ''): Promise<string | undefined> {
    return this.#usersByTicket.get(ticket);
  }

  async isMember(name: string | undefined, room: string): Promise<boolean> {
    return users.get(name ?? '')?.rooms.includes(room) ?? false;
  }

  async save(room: string, text: string): Promise<void> {
    this.history.push(`${room} ${text}`);
  }
}
