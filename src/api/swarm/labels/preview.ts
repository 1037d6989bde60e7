import { ShoalError } from '../../../base/errors.ts'
import type { Labels } from './label-values.ts'

/** Service label: the id of the preview that the service belongs to. */
export const PREVIEW_LABEL = 'shoal.preview'
export const PREVIEW_ID_LENGTH = 10
const LIFETIME_SECONDS_MAX = 90 * 86_400
export const LIFETIME_MAX_MS = LIFETIME_SECONDS_MAX * 1_000
const NAME_MAX = 255
/** Leaves room for the names of the stack and of a service in 63 characters. */
const SLUG_MAX = 24
const DIGEST_LENGTH = 6
const MARK = '-shoal-preview-'
const MARKED = new RegExp(`${MARK}([a-z0-9]{${PREVIEW_ID_LENGTH}})(?![a-z0-9])`)

/**
 * A preview's name as a part of stack and host names: `feature-login-page` for `feature/Login_page`.
 * @throws ShoalError `bad-preview` (invalid-argument)
 */
export function previewSlug(name: string): string {
  if (name.length > NAME_MAX) throw badPreview(`the name of a preview has at most ${NAME_MAX} characters`)
  if (name.trim() === '') throw badPreview('the name of the preview is empty; is the variable with it set?')
  const plain = name.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase()
  const slug = plain.replace(/[^a-z0-9]+/g, '-').replace(/^-|-$/g, '')
  // Add a digest, because non-Latin names would otherwise all get the same slug.
  if (/[^\P{L}a-z]/u.test(plain)) return shortened(`${slug}-${digestOf(name)}`.replace(/^-/, ''), SLUG_MAX)
  if (slug === '') throw badPreview(`the name of a preview needs a letter or a digit, and "${name}" has none`)
  return shortened(slug, SLUG_MAX)
}

export function previewStack(baseStack: string, name: string): string {
  return `${baseStack}-${previewSlug(name)}`
}

/** Truncates a long text and appends its digest, so that texts with the same beginning stay distinct. */
export function shortened(text: string, lengthMax: number): string {
  if (text.length <= lengthMax) return text
  return `${text.slice(0, lengthMax - DIGEST_LENGTH - 1).replace(/-+$/, '')}-${digestOf(text)}`
}

export function previewIdOf(labels: Labels | undefined): string | undefined {
  return labels?.[PREVIEW_LABEL] || undefined
}

/**
 * Adds a preview's id to a volume or image name, so that a node that was offline can tell what to remove, and no later
 * stack reuses the data.
 */
export function withPreviewMark(name: string, id: string | undefined): string {
  return id === undefined ? name : `${name}${MARK}${id}`
}

/**
 * Extracts the preview id that withPreviewMark() added to a volume or image name, even if a suffix such as `.removed`
 * follows it.
 */
export function previewMarkOf(name: string): string | undefined {
  return MARKED.exec(name)?.[1]
}

export function badPreview(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-preview', message)
}

/** FNV-1a. */
function digestOf(text: string): string {
  let hash = 0x811c9dc5
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193)
  return (hash >>> 0).toString(36).padStart(DIGEST_LENGTH, '0').slice(-DIGEST_LENGTH)
}
