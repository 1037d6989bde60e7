import { createHash } from 'node:crypto'
import type { Readable } from 'node:stream'
import { extract } from 'tar-stream'
import type { ImageInspect } from '../../../../../src/api/engine/engine-json.ts'

/** What engines add to each container. */
const ADDED = /^(\.dockerenv|(dev|proc|sys)(\/.*)?|etc(\/(hosts|hostname|resolv\.conf|mtab))?)$/

/**
 * The files of an exported container, one line each: name, type, mode, owner, contents or target.
 * @param mounted targets of RUN --mount, where BuildKit may leave empty directories
 */
export async function listFiles(tar: Readable, mounted: readonly string[]): Promise<readonly string[]> {
  const lines: string[] = []
  const archive = extract()
  tar.pipe(archive)
  for await (const entry of archive) {
    const hash = createHash('md5')
    for await (const chunk of entry) hash.update(chunk as Buffer)
    const { name, type, mode = 0, uid, gid, linkname, size } = entry.header
    const path = name.replace(/^\.?\/|\/$/g, '')
    if (path === '' || ADDED.test(path) || mounted.some(each => `${each}/`.startsWith(`${path}/`))) continue
    const target = type === 'link' || type === 'symlink' ? linkname : ''
    const contents = type === 'file' && size !== 0 ? hash.digest('hex').slice(0, 8) : target
    lines.push(`${path} ${type} ${(mode & 0o7777).toString(8)} ${uid}:${gid} ${contents}`.trimEnd())
  }
  return lines.sort()
}

/** dockerd sets it for each CMD. */
const WINDOWS_ONLY = 'ArgsEscaped'

function isEmpty(value: unknown): boolean {
  return value === undefined || ['""', 'false', 'null', '[]', '{}'].includes(JSON.stringify(value))
}

/** The configuration that containers of an image get, one line each. */
export function listConfig({ Config = {}, Author = '' }: ImageInspect): readonly string[] {
  const fields = Object.entries(Config ?? {}).filter(([name, value]) => name !== WINDOWS_ONLY && !isEmpty(value))
  return [...fields.map(([name, value]) => `${name} ${JSON.stringify(sorted(value))}`).sort(), `Author ${Author}`]
}

/** `docker history` without the details that versions of BuildKit write differently. */
export function listHistory(output: string): readonly string[] {
  return output
    .trimEnd()
    .split('\n')
    .map(line =>
      line
        // Older ones strip the tabs of a here-document after "<<-", which newer ones leave to the shell.
        .trimStart()
        .replace(/^EXPOSE .*?(\d[^:\]|]*).*/, (_all, ports: string) => `EXPOSE ${ports.split(' ')[0] ?? ''}`)
        .replace(/ --(chown|chmod)=\S+/g, '')
        .replace(/^(HEALTHCHECK) .*/, '$1')
        .replace(/^(ARG \w+)=[^|]*/, '$1'),
    )
}

function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
}

/** Where the steps of a Dockerfile mount something, without the slash at the beginning. */
export function mountTargets(dockerfile: string): readonly string[] {
  const targets = [...dockerfile.matchAll(/--mount=\S*target=\/([^,\s]+)/g)].map(([, path = '']) => path)
  return dockerfile.includes('type=secret') ? [...targets, 'run/secrets'] : targets
}
