import { parseReference, splitRepository } from '../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { dockerfileError } from './dockerfile-error.ts'

const DIRECTIVE_NAMES: readonly string[] = ['syntax', 'escape', 'check']

/** Images of Docker's own frontend. Its language is built in, so none of them is pulled, whatever version is named. */
const BUILT_IN = /(^|\/)docker\/dockerfile(-upstream)?$/

/** Reads parser directives such as "# check=skip=all", which open the file, one per line. @throws `bad-dockerfile` */
export function directivesOf(lines: readonly string[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>()
  for (const line of lines) {
    const [, word = '', value = ''] = /^#\s*([a-z][a-z0-9]*)\s*=(.+)$/is.exec(line) ?? []
    const name = word.toLowerCase()
    if (!DIRECTIVE_NAMES.includes(name)) break
    if (found.has(name)) throw dockerfileError(`only one ${name} parser directive can be used`)
    found.set(name, value.trim())
  }
  return found
}

/** The first word of the `syntax` or `check` directive, which may follow a "#!" line; '' if there is none. */
export function directiveOf(name: 'syntax' | 'check', text: string): string {
  const lines = text.replace(/^\ufeff/, '').split(/\r?\n/, DIRECTIVE_NAMES.length + 1)
  const value = directivesOf(lines[0]?.startsWith('#!') === true ? lines.slice(1) : lines).get(name)
  return value?.split(' ', 1)[0] ?? ''
}

/**
 * Checks the frontend that `# syntax=` or BUILDKIT_SYNTAX names.
 * @throws `not-supported` (not-implemented) for another language than Dockerfiles
 */
export function checkSyntax(frontend: string): void {
  const [image = ''] = frontend.trim().split(' ')
  if (image === '' || BUILT_IN.test(pathOf(image))) return
  throw new ShoalError(
    'not-implemented',
    'not-supported',
    `the frontend ${image} (# syntax=, BUILDKIT_SYNTAX) is not supported by shoal: only docker/dockerfile is built in`,
  )
}

/** "docker.io/docker/dockerfile:1" -> "docker/dockerfile" */
function pathOf(image: string): string {
  try {
    return splitRepository(parseReference(image).repository).path
  } catch {
    return image
  }
}
