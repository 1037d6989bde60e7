import type { Role } from '../../api/dashboard/access.ts'

export const PAGES_MAX = 64
/** Maximum open pages per viewer or operator. */
export const PERSON_PAGES_MAX = 16
/** A role may open a page only while fewer than this are open in total, which leaves room for higher roles. */
const TOTAL_MAX_BY_ROLE: Readonly<Record<Role, number>> = {
  viewer: PAGES_MAX - 16,
  operator: PAGES_MAX - 8,
  admin: PAGES_MAX,
}

/** Limits a daemon's open dashboard pages per person and role, so that nobody can lock out others. */
export class PageQuota {
  readonly #open: string[] = []

  /** Reserves a page. @returns the reservation, which disposal releases, or the reason for a refusal */
  take(role: Role, name: string): Disposable | string {
    const person = `${role} ${name}`
    const own = this.#open.filter(each => each === person).length
    if (role !== 'admin' && own >= PERSON_PAGES_MAX) return `you have ${own} pages open; close one of them`
    if (this.#open.length >= TOTAL_MAX_BY_ROLE[role]) return `${this.#open.length} pages are open; close one of them`
    this.#open.push(person)
    return { [Symbol.dispose]: () => void this.#open.splice(this.#open.indexOf(person), 1) }
  }
}
