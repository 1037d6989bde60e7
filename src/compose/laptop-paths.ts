/** Messages for bind mounts whose source is a path on the user's computer, although nodes resolve it. */
const REMEDY = 'Give a path of the nodes, or bring the files there in a config, a volume or the image'

/** Returns an error message for a Windows path, which no node can mount; undefined for other paths. */
export function windowsPathFault(source: string): string | undefined {
  return /^([a-z]:[\\/]|\\)/i.test(source) ? `${source} is a path of Windows, which no node has. ${REMEDY}` : undefined
}

/** Only a warning: a virtual machine on a Mac may have the Mac's folders. */
export function macPathWarning(source: string): string | undefined {
  return /^\/(Users|Volumes|private)\//.test(source)
    ? `${source} looks like a path of macOS, and is not sent to the nodes. ${REMEDY}`
    : undefined
}

export function relativePathWarning(written: string, source: string): string {
  const path = written === source ? source : `${written} becomes ${source}, which`
  return `${path} each node must have: nothing is sent there. \`shoal up\` sends files, and so does --build with :ro`
}
