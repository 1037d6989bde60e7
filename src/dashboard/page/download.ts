/** Time for the browser to read the file, which some do only after they have asked where to save it. */
const URL_LIFETIME_MS = 60_000

/** Has the browser save a text as a file. A link to the API cannot, because it would lack the session's key. */
export function download(name: string, text: string): void {
  const href = URL.createObjectURL(new Blob([text], { type: 'text/plain' }))
  Object.assign(document.createElement('a'), { href, download: name }).click()
  setTimeout(() => URL.revokeObjectURL(href), URL_LIFETIME_MS)
}
