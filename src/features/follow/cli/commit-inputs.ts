/**
 * Hashes the desired state that a commit describes, and finds the repository files that this state depends on. Commits
 * are compared with each other, because a rollback or hotfix may have changed the running stack. They are hashed before
 * the build too, because the same context may build a different image.
 */
import { createReadStream, existsSync, lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs'
import { join, posix, relative, resolve } from 'node:path'
import type { StackRequest } from '../../../api/engine/stack-json.ts'
import { STACK_IMAGE_LABEL } from '../../../api/swarm/stack.ts'
import { readIgnoreFile } from '../../../cli/build/classic/ignore-file.ts'
import { convertBuilds, type StackBuild } from '../../../cli/stack/convert-builds.ts'
import { contentHash } from '../../../cli/stack/project.ts'
import { convertStack } from '../../../compose/convert/convert-stack.ts'
import type { Project } from '../../../compose/project/adapt-project.ts'
import { isWithin } from '../../../compose/project/local-tree.ts'
import { createSha256, hmacSha256 } from '../../../system/sha256.ts'

/** A file or folder that a build reads. */
interface BuildInput {
  readonly path: string
  readonly isIgnored: (name: string) => boolean
}

export interface CommitInputs {
  /** Hash of the specs, secrets, configs and mounted files, and of the builds' settings and contexts. */
  readonly digest: string
  /**
   * Like `digest`, but hashes the built images instead of the contexts, so files that no Dockerfile copies do not
   * count.
   */
  digestAfterBuild(request: StackRequest): string
  /** Whether a build, a mount, a secret or a config needs this file or folder. */
  uses(path: string): boolean
}

/** Hashes a commit's inputs. @param key a secret HMAC key, since passwords could be guessed from a plain digest */
export async function hashCommitInputs(
  project: Project,
  tree: string,
  key: string,
  signal: AbortSignal,
): Promise<CommitInputs> {
  const { stack, model, folders, data } = project
  const scope = { stack, model, isShoal: true }
  const builds = convertBuilds(scope)
  const inputs = (await Promise.all(builds.map(async build => buildInputsOf(build, tree)))).flat()
  const contents: string[] = []
  for (const input of inputs) contents.push(await hashFiles(input))
  const written = data.flatMap(({ source, content }) => (content === 'none' ? [] : realpathSync(source)))
  const mounted = [
    ...folders.map(async each => contentHash(each, signal)),
    ...written.map(async path => hashFiles({ path, isIgnored: () => false })),
  ]
  const specs = [convertStack(scope).request, await Promise.all(mounted)]
  const settings = builds.map(build => [build, [...(build.flags.secretData ?? [])]])
  const digestOf = (more: unknown): string =>
    hmacSha256(Buffer.from(key), JSON.stringify([specs, more])).toString('hex')
  const sent = [
    ...[...folders, ...data].map(({ source }) => source),
    ...[...Object.values(model.secrets), ...Object.values(model.configs)].flatMap(({ file }) => file ?? []),
  ].map(path => ({ path, isIgnored: () => false }))
  return {
    digest: digestOf([settings, contents]),
    digestAfterBuild: ({ Services }) =>
      digestOf(
        Services?.filter(({ Labels }) => builds.some(({ image }) => image === Labels?.[STACK_IMAGE_LABEL])).map(
          ({ TaskTemplate }) => TaskTemplate?.ContainerSpec?.Image,
        ),
      ),
    uses: other =>
      [...inputs, ...sent].some(({ path, isIgnored }) => isWithin(path, other) && !isIgnored(relative(path, other))),
  }
}

async function buildInputsOf({ context, flags }: StackBuild, tree: string): Promise<readonly BuildInput[]> {
  // Keep only paths in the repository. URLs and images are skipped, and the build itself reports a missing file.
  const local = (path: string): readonly string[] =>
    existsSync(path) && isWithin(tree, realpathSync(path)) ? [realpathSync(path)] : []
  const dockerfile = resolve(context, flags.file ?? 'Dockerfile')
  const others = [
    dockerfile,
    ...(flags['build-context'] ?? []).map(text => text.replace(/^[^=]*=(oci-layout:\/\/)?/, '')),
    ...(flags.secret ?? []).flatMap(text => /,src=(.*)/.exec(text)?.[1] ?? []),
  ].flatMap(local)
  const contexts = local(context).map(async path => {
    const rules = await readIgnoreFile(path, relative(context, dockerfile))
    return { path, isIgnored: (name: string) => name !== '' && rules.isIgnored(name) }
  })
  return [...(await Promise.all(contexts)), ...others.map(path => ({ path, isIgnored: () => false }))]
}

/** Hashes a file or folder by what git stores: names, contents, symlinks and the executable bit. */
async function hashFiles({ path: root, isIgnored }: BuildInput): Promise<string> {
  const hash = createSha256()
  const add = async (name: string): Promise<void> => {
    const path = join(root, name)
    const stats = lstatSync(path)
    if (stats.isDirectory()) for (const each of readdirSync(path).sort()) await add(posix.join(name, each))
    if (stats.isDirectory() || isIgnored(name)) return
    hash.update(JSON.stringify([name, stats.mode & 0o100, stats.size, stats.isSymbolicLink() && readlinkSync(path)]))
    if (stats.isFile()) for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) hash.update(chunk)
  }
  await add('')
  return hash.digest('hex')
}
