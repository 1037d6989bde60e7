import { parseReference } from '../../../../src/api/engine/image-reference.ts'
import { expandWord } from '../../../dockerfile/expand-word.ts'

/** Registries of a Dockerfile's images, such as "docker.io", found before the build begins. */
export function registriesOf(text: string, buildArgs: Readonly<Record<string, string | undefined>>): readonly string[] {
  const lines = text.replace(/[\\`][ \t]*\r?\n/g, ' ').split(/\r?\n/)
  const variables = new Map<string, string>()
  const images: string[] = []
  for (const line of lines) {
    const [, name, value = ''] = /^\s*ARG\s+(\w+)(?:=(\S*))?/i.exec(line) ?? []
    if (name !== undefined && !variables.has(name)) variables.set(name, buildArgs[name] ?? value)
    const [, image] = /^\s*FROM\s+(?:--\S+\s+)*(\S+)/i.exec(line) ?? []
    if (image !== undefined) images.push(image)
    for (const [, source = ''] of line.matchAll(/\s--from=(\S+)/g)) images.push(source)
  }
  return [...new Set(images.flatMap(image => registryOf(image, variables)))]
}

/** None for a stage's name, which looks like an image of Docker Hub: nothing is asked of it there. */
function registryOf(image: string, variables: ReadonlyMap<string, string>): readonly string[] {
  try {
    const { repository } = parseReference(expandWord(image, variables, '\\'))
    return [repository.slice(0, repository.indexOf('/'))]
  } catch {
    return []
  }
}
