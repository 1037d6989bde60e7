/** The commands that prepare the folder's images for the next deployment. */
import type { Service } from '../../../api/engine/swarm-json.ts'
import { messageOf } from '../../../base/errors.ts'
import { IMAGE_LABEL } from '../../../compose/convert/convert-service.ts'
import type { StackModel } from '../../../compose/model.ts'
import { clusterKey } from '../../../compose/project/cluster-names.ts'
import { mapServices } from '../../../compose/project/map-services.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle, unsupported } from '../../command/flag.ts'
import { delegate } from '../../command/parse.ts'
import { describeImage } from '../../registry/describe-image.ts'
import { registryAuth } from '../../registry/pull-image.ts'
import { imageIn } from '../../stack/pin-request.ts'
import { withImageNames } from '../../stack/project.ts'
import { nameInFile, stackServices } from '../../stack/stack-services.ts'
import { changedContext, openCluster } from '../../up/connection.ts'
import { withExistingImages } from '../../up/existing-images.ts'
import { buildProject } from '../../up/make-request.ts'
import { PulledServices } from '../../up/pulled-services.ts'
import { selectServices } from '../../up/select-services.ts'
import { FOLDER_FLAGS, loadFolder, type FolderFlags, type FolderStack } from './folder-stack.ts'

const IS_BUILT = 'skipped, since it is built'
const INCLUDE_DEPS = toggle('Also use the services that the named ones depend on')
const QUIET = toggle('Do not show progress', { short: 'q' })

export const COMPOSE_PULL = command({
  usage: '[OPTIONS] [SERVICE...]',
  note: "Nodes download the images during that deployment, before they stop a task. 'shoal up --pull' does both steps.",
  examples: ['shoal compose pull'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...unsupported({ policy: 'leave it out, or set pull_policy in the file' }),
    'ignore-buildable': toggle('Skip the images that the file can build'),
    'ignore-pull-failures': toggle('Exit with status 0 even if an image is not found'),
    'include-deps': INCLUDE_DEPS,
    quiet: QUIET,
  },
  run: async (baseContext, { words, flags }) => {
    const { stack, model } = await loadFolder(baseContext, flags, { services: words })
    using cluster = await openCluster(baseContext)
    const { context } = cluster
    const { services } = withImageNames(stack, model)
    // Nothing is downloaded here. `pulled` records on this computer which services get a new image at the next `up`.
    const [deployed, pulled] = [await stackServices(context, stack), new PulledServices(cluster)]
    const check = async (name: string): Promise<string> => {
      const { image = '', pull_policy: policy } = services[name] ?? {}
      const isBuildable = Object.values(services).some(each => each.build && each.image === image)
      const mayBePublished = Object.values(model.services).some(
        each => each.build && each.image === image && each.pull_policy !== 'build',
      )
      if (isBuildable && (flags['ignore-buildable'] || !mayBePublished)) return IS_BUILT
      if (policy === 'never') return 'skipped, since its pull_policy is never'
      const auth = await registryAuth(context, image)
      const found = await (isBuildable
        ? describeImage(context, image, auth)
        : context.api().json('GET', `/distribution/${image}/json`, auth))
      if (found === undefined) return IS_BUILT
      // A size of 0 marks the daemon's own copy, which it describes if it cannot find the registry.
      if (found.Descriptor?.size === 0) return 'not checked, since the name of its registry does not resolve'
      const fullName = `${stack}_${clusterKey(stack, name)}`
      const running = deployed.find(({ Spec }) => Spec?.Name === fullName)
      if (imageIn(running?.Spec).digest === found.Descriptor?.digest) return `${image} is up to date`
      pulled.add(fullName, 'pull')
      return `the next ${isBuildable ? 'shoal compose up' : 'shoal up'} deploys the current ${image}`
    }
    const report = (name: string): Promise<void> =>
      check(name).then(
        result => (flags.quiet ? undefined : print(context, `${name}: ${result}`)),
        (error: unknown) => {
          printError(context, `${name}: ${messageOf(error)}`)
          if (!flags['ignore-pull-failures']) context.setExitCode(1)
        },
      )
    await Promise.all([...selectServices(model, words, { withDependencies: flags['include-deps'] })].map(report))
  },
})

export const COMPOSE_BUILD = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose build --pull web'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...unsupported({
      'build-arg': 'shoal up would build again without it; name it under build.args, and set it in the environment',
      'ssh provenance sbom': 'shoal up would build again without it; set it under build in the file',
      'builder memory/m': 'leave it out; the cluster chooses a node to build on',
      check: 'use shoal build --check FOLDER',
      print: 'shoal compose config prints the builds',
    }),
    'no-cache': toggle('Build without the cache'),
    pull: toggle('Look for newer versions of base images'),
    push: toggle('Also push images whose names have a registry'),
    quiet: QUIET,
    'with-dependencies': INCLUDE_DEPS,
  },
  run: async (baseContext, { words, flags }) => {
    const { stack, model: loaded } = await loadFolder(baseContext, flags, { services: words, omitsData: false })
    const selected = selectServices(loaded, words, { withDependencies: flags['with-dependencies'] })
    const model = keepBuildsWhere(withImageNames(stack, loaded), (_, name) => selected.has(name))
    using cluster = await openCluster(baseContext)
    const built = await buildProject(cluster.context, { stack, model }, { ...flags, noCache: flags['no-cache'] })
    const pulled = new PulledServices(cluster)
    for (const [name, { image = '' }] of Object.entries(model.services))
      if (built.has(image)) pulled.add(`${stack}_${clusterKey(stack, name)}`, 'build')
    if (!flags.quiet)
      print(
        baseContext,
        built.size === 0 ? 'No service has a build' : `shoal up deploys ${[...built.keys()].join(', ')}`,
      )
  },
})

export const COMPOSE_PUSH = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose push web'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...unsupported({ 'ignore-push-failures': 'push the services one by one' }),
    'include-deps': INCLUDE_DEPS,
    quiet: QUIET,
  },
  run: async (context, { words, flags }) =>
    delegate(context, COMPOSE_BUILD, words, { ...flags, push: true, 'with-dependencies': flags['include-deps'] }),
})

/**
 * The image for `compose run`, built or pinned to its digest here, if it differs from the deployed one: the file names
 * another, or one was pulled or built since. Applications' upgrade guides run migrations with the new image before
 * deploying it.
 */
export async function newerImage(
  folder: FolderStack,
  service: Service,
  flags: FolderFlags & { readonly build: boolean; readonly quiet: boolean },
): Promise<string | undefined> {
  const { context, stack, pulled } = folder
  const name = nameInFile(stack, service)
  const { Name = '', Labels, TaskTemplate } = service.Spec ?? {}
  const mayHaveNewImage = flags.build || pulled.has(Name)
  const inFile = folder.project && withImageNames(stack, folder.project.model).services[name]?.image
  if (!mayHaveNewImage && (inFile === undefined || inFile === Labels?.[IMAGE_LABEL])) return undefined
  const { model } = await loadFolder(context, flags, { services: [name], omitsData: false })
  const options = { followsPullPolicy: true, pull: false, withRegistryAuth: true, running: folder.services, pulled }
  const chosen = flags.build ? withImageNames(stack, model) : await withExistingImages(context, stack, model, options)
  const image = await prepareImage(changedContext(context, { stdout: context.stderr }), stack, chosen, name, flags)
  return image === TaskTemplate?.ContainerSpec?.Image ? undefined : image
}

/** Builds a service's image, or pins it to its current digest. */
async function prepareImage(
  context: CliContext,
  stack: string,
  model: StackModel,
  name: string,
  { quiet }: { readonly quiet: boolean },
): Promise<string> {
  const { image = '' } = model.services[name] ?? {}
  const modelToBuild = keepBuildsWhere(model, service => service.image === image)
  const built = (
    await buildProject(context, { stack, model: modelToBuild }, { quiet, noCache: false, pull: false, push: false })
  ).get(image)
  if (built !== undefined || image.includes('@')) return built?.reference ?? image
  const digest = (await describeImage(context, image, await registryAuth(context, image)))?.Descriptor?.digest
  return digest === undefined ? image : `${image}@${digest}`
}

function keepBuildsWhere(
  model: StackModel,
  isBuilt: (service: StackModel['services'][string], name: string) => boolean,
): StackModel {
  return mapServices(model, (service, name) => (isBuilt(service, name) ? service : { ...service, build: undefined }))
}
