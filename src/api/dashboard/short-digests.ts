/** Cuts the digests in a text to twelve digits, as `docker images` does: enough to tell the builds of one tag apart. */
export function shortDigests(text: string): string {
  return text.replace(/@sha256:([0-9a-f]{12})[0-9a-f]{52}/g, '@$1')
}
