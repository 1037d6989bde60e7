import { familiarRepository, parseReference, referenceKey } from '../../../api/engine/image-reference.ts'
import { CLUSTER_ALIAS_OPTION, CLUSTER_IMAGE_OPTION } from '../../../api/engine/pushed-image-json.ts'
import { isNamedForStack, stackImageName } from '../../../api/swarm/stack-image-names.ts'

/**
 * The names under which the cluster keeps a stack's images. A pushed name counts for all stacks, so for a deployer
 * `nginx:1` becomes `shop__nginx:1`.
 */
export class StoredNames {
  /** By the full names of the stack file; only those that differ. */
  readonly #renamed = new Map<string, string>()

  /** @param stack of a deployer; undefined for an admin */
  constructor(images: readonly string[], stack: string | undefined) {
    for (const reference of images.map(parseReference)) {
      const { repository, tag = 'latest' } = reference
      if (stack === undefined || isNamedForStack(repository, stack)) continue
      const name = stackImageName(stack, `_${familiarRepository(repository)}`)
      this.#renamed.set(referenceKey(reference), `${name}:${tag}`)
    }
  }

  of(image: string): string {
    return this.#renamed.get(referenceKey(parseReference(image))) ?? image
  }

  /** For the build of an image, whose FROM may name the others as the stack file does. */
  optionsFor(image: string): Readonly<Record<string, string>> {
    const others = [...this.#renamed].filter(([, name]) => name !== this.of(image))
    const aliases = others.map(([given, name]) => [`${CLUSTER_ALIAS_OPTION}${given}`, name] as const)
    return { [CLUSTER_IMAGE_OPTION]: this.of(image), ...Object.fromEntries(aliases) }
  }
}
