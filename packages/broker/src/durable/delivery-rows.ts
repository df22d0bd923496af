/**
 * The rows of all stored queues, outside V8's heap. The queues share the pages, so a waiting message
 * costs one row however short its queue is. A page is freed with its last row.
 */

const pageShift = 10;
const pageRows = 1 << pageShift;
/** The 32-bit cells of a row. The number and the position take two cells each. */
const Cell = { number: 0, at: 2, place: 4, size: 5, next: 6 } as const;
const width = 7;
const two32 = 2 ** 32;

/** The memory of one row. */
export const rowBytes: number = 4 * width;

class Page {
  readonly index: number;
  readonly cells = new Uint32Array(pageRows * width);
  used = 0;
  /** The first free row. Each free row links to the next one. */
  free: number;

  constructor(index: number) {
    this.index = index;
    this.free = index << pageShift;
    for (let i = 0; i < pageRows; i += 1) this.cells[i * width + Cell.next] = this.free + i + 1;
  }
}

export class DeliveryRows {
  /** The number of rows in use. */
  length = 0;
  readonly #pages: (Page | null)[] = [];
  /** The indexes of the pages that were freed. */
  readonly #gaps: number[] = [];
  /** The page that takes new rows. It stays even if it is empty. */
  #current: Page | null = null;
  /** The pages that have a free row, apart from the current page. */
  readonly #withRoom = new Set<Page>();

  /** The memory of the free rows in partly used pages, apart from one page. */
  get spareBytes(): number {
    const pages = this.#pages.length - this.#gaps.length;
    return Math.max(0, (pages - 1) * pageRows - this.length) * rowBytes;
  }

  /** @returns the new row */
  add(number: number, at: number, place: number, size: number): number {
    if (this.#current === null || this.#current.used === pageRows) this.#current = this.#nextPage();
    const page = this.#current;
    const { cells, free: row } = page;
    const start = startOf(row);
    page.free = cells[start + Cell.next];
    page.used += 1;
    this.length += 1;
    cells[start + Cell.number] = number;
    cells[start + Cell.number + 1] = number / two32;
    cells[start + Cell.at] = at;
    cells[start + Cell.at + 1] = at / two32;
    cells[start + Cell.place] = place;
    cells[start + Cell.size] = size;
    return row;
  }

  remove(row: number): void {
    const page = this.#pages[row >> pageShift]!;
    this.link(row, page.free);
    page.free = row;
    page.used -= 1;
    this.length -= 1;
    if (page === this.#current) return;
    if (page.used === pageRows - 1) this.#withRoom.add(page);
    if (page.used > 0) return;
    this.#withRoom.delete(page);
    this.#pages[page.index] = null;
    this.#gaps.push(page.index);
  }

  /** Makes `next` the row that follows `row`. */
  link(row: number, next: number): void {
    this.#pages[row >> pageShift]!.cells[startOf(row) + Cell.next] = next;
  }

  next(row: number): number {
    return this.#cell(row, Cell.next);
  }

  number(row: number): number {
    return joined(this.#cell(row, Cell.number + 1), this.#cell(row, Cell.number));
  }

  at(row: number): number {
    return joined(this.#cell(row, Cell.at + 1), this.#cell(row, Cell.at));
  }

  place(row: number): number {
    return this.#cell(row, Cell.place);
  }

  size(row: number): number {
    return this.#cell(row, Cell.size);
  }

  #cell(row: number, cell: number): number {
    return this.#pages[row >> pageShift]!.cells[startOf(row) + cell];
  }

  #nextPage(): Page {
    const [page = new Page(this.#gaps.pop() ?? this.#pages.length)] = this.#withRoom;
    this.#withRoom.delete(page);
    this.#pages[page.index] = page;
    return page;
  }
}

function startOf(row: number): number {
  return (row & (pageRows - 1)) * width;
}

function joined(high: number, low: number): number {
  return high === 0 ? low : high * two32 + low;
}
