import { existsSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { parseReference } from '../../../api/engine/image-reference.ts'
import { splitPair } from '../../../base/text/parse-values.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { badUsage } from '../../command/parse.ts'
import { badValue } from '../../container/values.ts'
import { pathWithin } from '../../local-files.ts'
import type { BuildFlags } from '../build-flags.ts'
import { isFalse, isTrue, parseTypedAttributes, type Attributes } from './attributes.ts'

/** One export of a build's result, as given by --output. */
export interface BuildOutput {
  /** The exporter. "image" writes to the daemon's store, and with the attribute "push" to a registry. */
  readonly type: string
  readonly attrs: Attributes
  /** The local destination. A "mirror" is a folder in which all other files are deleted. */
  readonly target?: { readonly kind: 'folder' | 'mirror' | 'file' | 'stdout' | 'layout'; readonly path: string }
}

/** The --allow value that permits mode=delete outside the working directory. Only the client checks it. */
export const LOCAL_DELETE = 'buildx.local.delete'
const IMAGE_TYPES: readonly string[] = ['image', 'oci', 'docker']
const ANNOTATION_LEVEL = /^(manifest|index)(-descriptor)?(\[[\w/-]+\])?$/

/** The outputs of --output, --push and --load; without any, the image. @throws `bad-usage`, `invalid-reference` */
export function readOutputs(context: Pick<CliContext, 'stdout' | 'stderr'>, flags: BuildFlags): readonly BuildOutput[] {
  const outputs = flags.output.filter(text => text !== '').map(readOutput)
  const hasImage = (): boolean => outputs.some(({ type }) => type === 'image')
  if ((flags.push || flags.load || outputs.length === 0) && !hasImage()) outputs.push({ type: 'image', attrs: {} })
  for (const tag of flags.tag) parseReference(tag)
  const annotations = Object.fromEntries(flags.annotation.filter(text => text !== '').flatMap(readAnnotation))
  // Annotations are applied only with --push or --output: they live in manifests, which the image store does not keep.
  const keepsAnnotations = flags.push || flags.output.length > 0
  if (!keepsAnnotations && flags.annotation.length > 0)
    printError(context, 'WARNING: --annotation only counts with --push or --output')
  for (const { type, attrs } of outputs.filter(({ type }) => IMAGE_TYPES.includes(type))) {
    if (flags.tag.length > 0) attrs['name'] = flags.tag.join(',')
    if (flags.push && type === 'image') attrs['push'] = 'true'
    if (keepsAnnotations) Object.assign(attrs, annotations)
    if (isTrue(attrs['push']) && !attrs['name']) throw badUsage('tag is needed when pushing to registry')
  }
  const count = (kind: string): number => outputs.filter(({ target }) => target?.kind === kind).length
  if (count('stdout') > 1) throw badUsage('only one output can go to standard output')
  if (count('layout') > 1) throw badUsage('only one output can have tar=false')
  if (count('stdout') > 0 && context.stdout.isTTY === true)
    throw badUsage('refusing to write an archive to a terminal; add dest=FILE to --output, or redirect it')
  if (flags.iidfile !== undefined && outputs.some(({ type }) => type === 'local' || type === 'tar'))
    throw badUsage('local and tar exporters are incompatible with image ID file')
  for (const { target } of outputs)
    if (target?.kind === 'mirror' && !flags.allow.includes(LOCAL_DELETE) && !isBelowWorkingDirectory(target.path))
      throw badUsage(`mode=delete for ${target.path}, which is not below this folder, needs --allow ${LOCAL_DELETE}`)
  return outputs.filter(({ type }) => type !== 'cacheonly')
}

function isBelowWorkingDirectory(path: string): boolean {
  const real = (each: string): string => {
    if (existsSync(each)) return realpathSync.native(each)
    // Stop at the root, which is its own parent. On Windows it may be a drive that does not exist.
    return dirname(each) === each ? resolve(each) : join(real(dirname(each)), basename(each))
  }
  return (pathWithin(real('.'), real(path)) ?? '') !== ''
}

function readOutput(text: string): BuildOutput {
  const isPath = !text.startsWith('type=') && !text.includes(',')
  const { type, attrs: all } = isPath
    ? { type: text === '-' ? 'tar' : 'local', attrs: { dest: text } }
    : parseTypedAttributes('output', text)
  const { dest: path = '', ...attrs }: Attributes = all
  const isLayout = (type === 'oci' || type === 'docker') && isFalse(attrs['tar'])
  const found = path === '' ? undefined : statSync(path, { throwIfNoEntry: false })
  if (type === 'local' || isLayout) {
    if (path === '' || path === '-') throw badValue('output', text, 'dest=FOLDER is missing')
    if (found?.isDirectory() === false) throw badValue('output', text, `${path} is not a folder`)
    return {
      type,
      attrs,
      target: { kind: isLayout ? 'layout' : attrs['mode'] === 'delete' ? 'mirror' : 'folder', path },
    }
  }
  if (type === 'tar' || type === 'oci' || (type === 'docker' && path !== '')) {
    if (path === '' || path === '-') return { type, attrs, target: { kind: 'stdout', path } }
    if (found?.isDirectory() === true) throw badValue('output', text, `${path} is a folder; name a file`)
    return { type, attrs, target: { kind: 'file', path } }
  }
  if (!['registry', 'docker', 'image', 'cacheonly'].includes(type))
    throw badValue('output', text, 'the type is one of local, tar, oci, docker, image, registry, cacheonly')
  if (path !== '') throw badValue('output', text, `type=${type} has no dest`)
  if (type === 'cacheonly') return { type, attrs }
  return { type: 'image', attrs: type === 'registry' ? { ...attrs, push: 'true' } : attrs }
}

/** "KEY=VALUE" or "index,manifest[linux/amd64]:KEY=VALUE", as attributes of an output. */
function readAnnotation(text: string): readonly (readonly [string, string])[] {
  const [name, value] = splitPair(text)
  if (value === undefined) throw badValue('annotation', text, 'it is [LEVEL:]KEY=VALUE')
  const colon = name.indexOf(':')
  if (colon < 0) return [[`annotation.${name}`, value]]
  return name
    .slice(0, colon)
    .split(',')
    .map(level => {
      if (!ANNOTATION_LEVEL.test(level))
        throw badValue('annotation', text, 'the level is one of manifest, index, manifest-descriptor, index-descriptor')
      return [`annotation-${level}.${name.slice(colon + 1)}`, value]
    })
}
