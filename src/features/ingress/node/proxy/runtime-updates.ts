const CERTIFICATE_LISTS = ['certificates.list', 'challenges.list']

/** Files whose new content HAProxy takes over its control socket: certificates, their lists, and maps. */
export function isRuntimeUpdatable(name: string): boolean {
  return /\.(?:pem|map)$/.test(name) || CERTIFICATE_LISTS.includes(name)
}

/**
 * Commands that bring a running proxy from the old content of its files to the new one, in order: a host has its
 * certificate for as long as a map redirects to it.
 * @param before earlier texts of the files that changed, by name
 */
export function runtimeCommands(
  folder: string,
  before: ReadonlyMap<string, string>,
  after: Readonly<Record<string, string>>,
): readonly string[] {
  const added: string[] = []
  const changed: string[] = []
  const removed: string[] = []
  for (const [name, old] of before) {
    const text = after[name]
    if (text === undefined) continue
    const path = `${folder}/${name}`
    if (name.endsWith('.pem')) changed.push(...certificateCommands(path, text))
    else if (name.endsWith('.map')) changed.push(...mapCommands(path, old, text))
    else if (CERTIFICATE_LISTS.includes(name)) {
      const [was, is] = [entriesOf(old), entriesOf(text)]
      for (const [file, host] of is)
        if (!was.has(file))
          added.push(
            `new ssl cert ${file}`,
            ...certificateCommands(file, after[file.slice(folder.length + 1)] ?? ''),
            `add ssl crt-list ${path} <<\n${file} ${host}\n`,
          )
      for (const file of was.keys())
        if (!is.has(file)) removed.push(`del ssl crt-list ${path} ${file}`, `del ssl cert ${file}`)
    }
  }
  return [...added, ...changed, ...removed]
}

/** An empty line ends the certificate. */
function certificateCommands(path: string, pem: string): readonly string[] {
  const lines = pem.split(/\r?\n/).filter(line => line.trim() !== '')
  return [`set ssl cert ${path} <<\n${lines.join('\n')}\n`, `commit ssl cert ${path}`]
}

function mapCommands(path: string, old: string, text: string): readonly string[] {
  const [before, after] = [entriesOf(old), entriesOf(text)]
  return [
    ...[...after].flatMap(([key, value]) => {
      if (before.get(key) === value) return []
      return [`${before.has(key) ? 'set' : 'add'} map ${path} ${escapeArgument(key)} ${value}`]
    }),
    ...[...before.keys()].filter(key => !after.has(key)).map(key => `del map ${path} ${escapeArgument(key)}`),
  ]
}

/** A path may have semicolons, which separate commands. */
function escapeArgument(text: string): string {
  return text.replaceAll(/[\\; ]/g, '\\$&')
}

function entriesOf(map: string): ReadonlyMap<string, string> {
  return new Map(
    map
      .split('\n')
      .filter(line => line !== '')
      .map(line => [line.slice(0, line.lastIndexOf(' ')), line.slice(line.lastIndexOf(' ') + 1)] as const),
  )
}
