/** Files whose new content HAProxy takes over its control socket: renewed certificates and maps. */
export function isLive(name: string): boolean {
  return /\.(?:pem|map)$/.test(name)
}

/**
 * Commands that bring a running proxy from the old content of its files to the new one, in order.
 * @param before earlier texts of the files that changed, by name
 */
export function liveCommands(
  folder: string,
  before: ReadonlyMap<string, string>,
  after: Readonly<Record<string, string>>,
): readonly string[] {
  return [...before].flatMap(([name, old]) => {
    const text = after[name]
    if (text === undefined || !isLive(name)) return []
    const path = `${folder}/${name}`
    return name.endsWith('.pem') ? certificateCommands(path, text) : mapCommands(path, old, text)
  })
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
      return [`${before.has(key) ? 'set' : 'add'} map ${path} ${key} ${value}`]
    }),
    ...[...before.keys()].filter(key => !after.has(key)).map(key => `del map ${path} ${key}`),
  ]
}

function entriesOf(map: string): ReadonlyMap<string, string> {
  return new Map(
    map
      .split('\n')
      .filter(line => line !== '')
      .map(line => [line.slice(0, line.lastIndexOf(' ')), line.slice(line.lastIndexOf(' ') + 1)] as const),
  )
}
