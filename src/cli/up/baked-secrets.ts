import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, relative, resolve, sep } from 'node:path'
import type { StackModel } from '../../compose/model.ts'
import { isWithin } from '../../compose/project/local-tree.ts'
import { readIgnoreFile } from '../build/classic/ignore-file.ts'
import { isAddress } from '../build/context-kinds.ts'
import { defaultDockerfile } from '../build/request/inputs.ts'
import type { StackBuild } from '../stack/convert-builds.ts'

const COPY = /^[ \t]*(?:COPY|ADD)[ \t]+(.*)$/gim
const ENV_FILE = /^\.env(\.(?!example$|sample$|template$|dist$).+)?$/

/** Warnings about environment files and files of secrets that a Dockerfile copies into its image. */
export async function bakedSecretWarnings(
  builds: readonly StackBuild[],
  model: StackModel,
): Promise<readonly string[]> {
  const secrets = Object.values(model.secrets).flatMap(({ file }) => file ?? [])
  const warnings = new Set<string>()
  for (const { context, dockerfile: text, flags } of builds) {
    if (isAddress(context) || !existsSync(context)) continue
    const folder = resolve(context)
    const dockerfile = text === undefined ? (flags.file ?? defaultDockerfile(folder)) : undefined
    if (dockerfile !== undefined && !existsSync(dockerfile)) continue
    const inContext = (path: string): string => relative(folder, path).replaceAll(sep, '/')
    const sources = copiedSources(text ?? readFileSync(dockerfile ?? '', 'utf8')).map(source => join(folder, source))
    const rules = await readIgnoreFile(folder, dockerfile && inContext(dockerfile))
    const envFiles = readdirSync(folder).flatMap(name => (ENV_FILE.test(name) ? join(folder, name) : []))
    const baked = [...new Set([...envFiles, ...secrets])]
      .filter(file => sources.some(source => isWithin(source, file)))
      .map(inContext)
      .filter(path => !rules.isIgnored(path))
    if (baked.length > 0)
      warnings.add(
        `Warning: the Dockerfile copies ${baked.join(', ')} into its image, where everyone who can pull it reads ` +
          `them. Name them in ${relative(process.cwd(), join(folder, '.dockerignore'))}`,
      )
  }
  return [...warnings]
}

/** The paths that COPY and ADD take from the context. `*` counts as the whole folder. */
function copiedSources(dockerfile: string): readonly string[] {
  return [...dockerfile.replace(/\\[ \t]*\r?\n/g, ' ').matchAll(COPY)].flatMap(([, line = '']) => {
    const words = line.split(/[\s,[\]"]+/).filter(word => word !== '')
    if (words.some(word => word.startsWith('--from='))) return []
    return words
      .slice(0, -1)
      .filter(word => !word.startsWith('--'))
      .map(word => word.replace(/(^|\/)\*$/, '$1.'))
  })
}
