import { dirname, resolve } from 'node:path'
import type { Named } from '../model-parts.ts'
import { tooLarge } from './budget.ts'
import { documentsOf, readFile, type FileContext, type LoadScope } from './read-file.ts'
import type { FileSource } from './keys/file-keys.ts'
import { service as serviceShape, type ServiceSource } from './keys/service-keys.ts'

interface ExtendContext extends FileContext {
  /** The current file. */
  readonly path: string
}
interface OtherFile {
  readonly read: FileSource
  readonly context: ExtendContext
}

/** Longest chain of services that extend each other. */
const CHAIN_MAX = 100

/**
 * Resolves `extends` in the parsed file `read`: a service's own keys override those of the extended one. `earlier` is
 * the merge of the preceding files, whose services can be extended too.
 */
export function extendServices(
  scope: LoadScope,
  read: FileSource,
  earlier: FileSource,
  context: ExtendContext,
): FileSource {
  if (scope.dialect === 'stack' || read.services === undefined) return read
  const resolver = new ExtendsResolver(scope, context, new Map())
  const services = Object.keys(read.services).map(name => [name, resolver.extended(name, read, earlier, [])] as const)
  const named: Named<ServiceSource> = scope.places.withPositions(
    Object.fromEntries(services.filter((entry): entry is [string, ServiceSource] => entry[1] !== undefined)),
    scope.places.of(read.services),
  )
  return scope.places.withPositions({ ...read, services: named }, scope.places.of(read))
}

class ExtendsResolver {
  readonly #scope: LoadScope
  readonly #context: ExtendContext
  /** Cache of extended files by path, because many services may extend the same file. */
  readonly #fileCache: Map<string, OtherFile | undefined>
  constructor(scope: LoadScope, context: ExtendContext, fileCache: Map<string, OtherFile | undefined>) {
    this.#fileCache = fileCache
    this.#scope = scope
    this.#context = context
  }

  /** Merges a service with everything it extends, recursively; `trail` detects cycles. */
  extended(name: string, read: FileSource, earlier: FileSource, trail: readonly string[]): ServiceSource | undefined {
    const service = read.services?.[name] ?? earlier.services?.[name]
    if (service?.extends === undefined) return service
    const { places, faults, files } = this.#scope
    const path = ['services', name, 'extends']
    const place = places.find(read, path)
    const { extends: base, ...ownKeys } = service
    const withoutExtends = places.withPositions(ownKeys, places.of(service))
    const here = `${this.#context.path} ${name}`
    if (trail.includes(here)) {
      faults.add(place, path, 'the service extends itself')
      return withoutExtends
    }
    if (trail.length >= CHAIN_MAX) throw tooLarge(`more than ${CHAIN_MAX} services extend each other in a chain`, place)
    const target = base.service ?? ''
    const other = base.file === undefined ? undefined : this.#otherFile(base.file, place, path)
    if (base.file !== undefined && other === undefined) return withoutExtends
    const from =
      other === undefined
        ? this.extended(target, read, earlier, [...trail, here])
        : new ExtendsResolver(this.#scope, other.context, this.#fileCache).extended(target, other.read, {}, [
            ...trail,
            here,
          ])
    this.#scope.budget.spendOn(from, 'extended services', place)
    this.#scope.decrypted.inherit(name, target)
    if (from !== undefined) return serviceShape.merge?.(from, withoutExtends, places) ?? withoutExtends
    const where = other === undefined ? 'this file' : files.displayPath(other.context.path)
    faults.add(place, path, `there is no service "${target}" in ${where}`)
    return withoutExtends
  }

  #otherFile(
    file: string,
    place: ReturnType<LoadScope['places']['find']>,
    keyPath: readonly string[],
  ): OtherFile | undefined {
    const path = resolve(this.#context.folder, file)
    const { files, faults } = this.#scope
    const at = { path: keyPath, ...(place === undefined ? {} : { place }) }
    if (files.bytes(path, faults, at) === undefined) return undefined
    if (this.#fileCache.has(path)) return this.#fileCache.get(path)
    const context = { ...this.#context, folder: dirname(path), path }
    const [tree] = documentsOf(this.#scope, path)
    const other = tree === undefined ? undefined : { read: readFile(this.#scope, tree, context, true), context }
    this.#fileCache.set(path, other)
    return other
  }
}
