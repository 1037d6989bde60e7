import type { BuildModel, DevelopModel } from '../../model-service.ts'
import type { HookModel, InitContainerModel, TextMap } from '../../model-parts.ts'
import { list, object, textOrTexts, texts } from './collections.ts'
import { pairs, textMap } from './pairs.ts'
import { fileReferences, hosts, withRequiredKeys, orText, ulimits } from './forms.ts'
import { choice, isText, size, text, textOrNumber, yesNo } from './scalars.ts'
import { localPath } from './mounts.ts'
import { nullable, type Shape } from './shape.ts'
import { command } from './words.ts'

const textOrBoolean: Shape<string> = {
  read: (tree, path, reader) =>
    tree.kind === 'scalar' && typeof tree.value === 'boolean'
      ? String(tree.value)
      : textOrNumber.read(tree, path, reader),
}

/** Build context: a local folder, or a URL, image or service. */
const context: Shape<string> = {
  read(tree, path, reader) {
    const isPath = !(isText(tree) && /^[\w+.-]+:(?!\\)|^git@|^github\.com\//.test(tree.value))
    return (isPath ? localPath : text).read(tree, path, reader)
  },
}
const contexts: Shape<TextMap> = {
  ...textMap,
  read(tree, path, reader) {
    const read = textMap.read(tree, path, reader)
    const resolved = Object.entries(read ?? {}).map(([name, value]): [string, string] => [
      name,
      context.read({ kind: 'scalar', value, source: value, place: tree.place }, path, reader) ?? '',
    ])
    return read === undefined
      ? undefined
      : reader.places.withPositions(Object.fromEntries(resolved), reader.places.of(read))
  },
}

/** `build` of a service. `docker stack deploy` accepts any keys in it, and ignores it. */
export const build: Shape<BuildModel> = orText(
  object<BuildModel>(
    {
      context,
      dockerfile: text,
      dockerfile_inline: text,
      additional_contexts: contexts,
      args: pairs,
      cache_from: texts,
      cache_to: texts,
      entitlements: texts,
      extra_hosts: hosts,
      isolation: text,
      labels: textMap,
      network: text,
      no_cache: yesNo,
      no_cache_filter: textOrTexts,
      platforms: texts,
      privileged: yesNo,
      provenance: textOrBoolean,
      pull: yesNo,
      sbom: textOrBoolean,
      secrets: fileReferences,
      shm_size: size({ acceptsNumber: true }),
      ssh: textMap,
      tags: texts,
      target: text,
      ulimits,
    },
    { isLenient: true },
  ),
  folder => ({ context: folder }),
  { plain: context },
)

/** A command that runs in a container, in addition to the container's own. */
export const hook: Shape<HookModel> = withRequiredKeys(
  object<HookModel>({
    command,
    user: text,
    privileged: yesNo,
    working_dir: text,
    environment: pairs,
  }),
  'command',
)

/** A container that must complete before those of the service start. */
export const initContainer: Shape<InitContainerModel> = object<InitContainerModel>({
  command,
  image: text,
  user: text,
  privileged: yesNo,
  working_dir: text,
  environment: pairs,
  per_replica: yesNo,
})

export const develop: Shape<DevelopModel> = nullable(
  object<DevelopModel>({
    watch: list(
      object<NonNullable<DevelopModel['watch']>[number]>({
        path: localPath,
        action: choice(['rebuild', 'sync', 'restart', 'sync+restart', 'sync+exec']),
        target: text,
        ignore: textOrTexts,
        include: textOrTexts,
        initial_sync: yesNo,
        exec: hook,
      }),
    ),
  }),
)
