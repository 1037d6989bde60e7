const CERTIFICATE_LISTS = ['certificates.list', 'challenges.list']

/** Whether a file can be updated through HAProxy's runtime API, without a reload: certificates, crt-lists and maps. */
export function isRuntimeUpdatable(name: string): boolean {
  return /\.(?:pem|map)$/.test(name) || CERTIFICATE_LISTS.includes(name)
}

/**
 * Runtime API commands that apply changed files to a running HAProxy. Certificates are added first and removed last, so
 * that no map redirects to a host without a certificate.
 * @param before the previous content of the changed files, by name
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
      const [was, is] = [parseMapFile(old), parseMapFile(text)]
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

/** Commands that replace a certificate. Drops empty lines, which would terminate the payload. */
function certificateCommands(path: string, pem: string): readonly string[] {
  const lines = pem.split(/\r?\n/).filter(line => line.trim() !== '')
  return [`set ssl cert ${path} <<\n${lines.join('\n')}\n`, `commit ssl cert ${path}`]
}

function mapCommands(path: string, old: string, text: string): readonly string[] {
  const [before, after] = [parseMapFile(old), parseMapFile(text)]
  return [
    ...[...after].flatMap(([key, value]) => {
      if (before.get(key) === value) return []
      return [`${before.has(key) ? 'set' : 'add'} map ${path} ${escapeArgument(key)} ${value}`]
    }),
    ...[...before.keys()].filter(key => !after.has(key)).map(key => `del map ${path} ${escapeArgument(key)}`),
  ]
}

/** Escapes a command argument. URL paths may contain semicolons, which separate commands. */
function escapeArgument(text: string): string {
  return text.replaceAll(/[\\; ]/g, '\\$&')
}

function parseMapFile(map: string): ReadonlyMap<string, string> {
  return new Map(
    map
      .split('\n')
      .filter(line => line !== '')
      .map(line => [line.slice(0, line.lastIndexOf(' ')), line.slice(line.lastIndexOf(' ') + 1)] as const),
  )
}
