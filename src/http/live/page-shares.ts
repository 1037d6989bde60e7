import type { Role } from '../../api/dashboard/access.ts'

export const PAGES_MAX = 64
/** For each viewer and operator. */
export const PERSON_PAGES_MAX = 16
/** A role gets a page only while fewer are open, which leaves room for the higher ones. */
const OPEN_BELOW: Readonly<Record<Role, number>> = { viewer: PAGES_MAX - 16, operator: PAGES_MAX - 8, admin: PAGES_MAX }

/** Shares the open pages of a daemon among people, so that nobody can lock out others. */
export class PageShares {
  readonly #open: string[] = []

  /** @returns the place, which disposal frees, or why there is none */
  take(role: Role, name: string): Disposable | string {
    const person = `${role} ${name}`
    const own = this.#open.filter(each => each === person).length
    if (role !== 'admin' && own >= PERSON_PAGES_MAX) return `you have ${own} pages open; close one of them`
    if (this.#open.length >= OPEN_BELOW[role]) return `${this.#open.length} pages are open; close one of them`
    this.#open.push(person)
    return { [Symbol.dispose]: () => void this.#open.splice(this.#open.indexOf(person), 1) }
  }
}
