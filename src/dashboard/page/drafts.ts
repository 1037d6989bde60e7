/** Edits of stack files that are not deployed yet. They are in the tab's storage, so they outlive views and reloads. */
import { useState } from 'preact/hooks'

const KEY_PREFIX = 'shoal.draft.'

/** Like useState(), but the text is kept in sessionStorage until it is set to undefined. */
export function useDraft(key: string): readonly [text: string | undefined, set: (text: string | undefined) => void] {
  const [text, setText] = useState(() => sessionStorage.getItem(KEY_PREFIX + key) ?? undefined)
  const set = (next: string | undefined): void => {
    setText(next)
    if (next === undefined) sessionStorage.removeItem(KEY_PREFIX + key)
    else sessionStorage.setItem(KEY_PREFIX + key, next)
  }
  return [text, set]
}

export function hasDraft(key: string): boolean {
  return sessionStorage.getItem(KEY_PREFIX + key) !== null
}

/** Has the browser ask before it closes a tab with drafts, since the storage ends with the tab. */
export function guardDrafts(): void {
  addEventListener('beforeunload', event => {
    if (Object.keys(sessionStorage).some(key => key.startsWith(KEY_PREFIX))) event.preventDefault()
  })
}
