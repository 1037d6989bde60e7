/** Lets projects live under Compose, the last release and this checkout, and reports the differences. */
import { releasedBuild } from '../../hosts/upgrade/released-build.ts'
import { keyOf, stepsBack, type Difference, type Moment } from './judge.ts'
import { Life } from './life.ts'
import { ComposeHost, ShoalHosts, type Platform } from './platform.ts'
import { claimsOf, HOST_STEPS, type Project, type Step } from './project.ts'

/** Projects on the same hosts at once. More would starve their health checks on two cores. */
const ROUND_MAX = 15
/** The last release is not on trial, so its own faults are not waited out. */
const RELEASE_SETTLE_MS = 30_000

export interface Setting {
  /** Begins the names of the labs. */
  readonly lab: string
  /** The folder of the build on trial. */
  readonly build: string
  /** The commit of the release before it. Without one, only Compose is compared. */
  readonly release?: string | undefined
  /** Each project lives on each of these numbers of hosts. */
  readonly hosts: readonly number[]
}

export interface Result {
  readonly project: Project
  readonly hosts: number
  /** What Compose printed if the project did not live to its end there. */
  readonly composeFailure: string | undefined
  readonly moments: readonly Moment[]
  readonly differences: readonly (Difference & { readonly isUpgraded?: true })[]
}

/** Yields the results of each round when it ends. */
export async function* compare(projects: readonly Project[], setting: Setting): AsyncGenerator<Result> {
  for (const round of roundsOf(projects)) {
    const underCompose = await liveUnderCompose(round, setting)
    for (const hosts of setting.hosts) {
      const fitting = underCompose.filter(({ project }) => (project.model['x-life']?.hosts ?? 1) <= hosts)
      if (fitting.length > 0) yield* await liveUnderShoal(fitting, hosts, setting)
    }
  }
}

/** Projects share a round unless they claim the same port or name, or disagree on what befalls the hosts. */
export function roundsOf(projects: readonly Project[]): readonly (readonly Project[])[] {
  const rounds: Project[][] = []
  const canShare = (one: Project, other: Project): boolean => {
    const [ours, theirs] = [hostStepsOf(one).join(), hostStepsOf(other).join()]
    const claims = claimsOf(other)
    return (ours.startsWith(theirs) || theirs.startsWith(ours)) && !claimsOf(one).some(claim => claims.includes(claim))
  }
  for (const project of projects) {
    const round = rounds.find(each => each.length < ROUND_MAX && each.every(other => canShare(project, other)))
    if (round === undefined) rounds.push([project])
    else round.push(project)
  }
  return rounds
}

const isHostStep = (step: Step): boolean => HOST_STEPS.some(each => each === step)
const hostStepsOf = ({ steps }: Project): readonly Step[] => steps.filter(isHostStep)

async function liveUnderCompose(projects: readonly Project[], { lab }: Setting): Promise<readonly Life[]> {
  await using platform = await ComposeHost.create(`${lab}dk`)
  const lives = projects.map(project => new Life(platform, project))
  await live(platform, lives)
  return lives
}

async function liveUnderShoal(
  underCompose: readonly Life[],
  hosts: number,
  setting: Setting,
): Promise<readonly Result[]> {
  const { lab, build, release } = setting
  const livesOn = (platform: Platform): readonly Life[] =>
    underCompose.map(({ project, moments, hasEnded }) => {
      const life = new Life(platform, project, hasEnded ? moments.slice(0, -1) : moments)
      life.hasEnded = hasEnded && moments.length === 1
      return life
    })
  const onTrial = async (): Promise<readonly Life[]> => {
    await using platform = await ShoalHosts.create(lab, hosts, build)
    const lives = livesOn(platform)
    await live(platform, lives)
    return lives
  }
  const onRelease = async (commit: string): Promise<readonly Life[]> => {
    await using platform = await ShoalHosts.create(`${lab}old`, hosts, await releasedBuild(commit))
    const lives = livesOn(platform)
    for (const life of lives) life.waitMsMax = RELEASE_SETTLE_MS
    await live(platform, lives, async () => {
      await platform.upgrade(build)
      for (const life of lives) life.waitMsMax = Infinity
    })
    return lives
  }
  const [ours = [], released = []] = await all([onTrial(), ...(release === undefined ? [] : [onRelease(release)])])
  return underCompose.map((theirs, at) => resultOf(hosts, theirs, ours[at] ?? theirs, released[at]))
}

/** Each life goes at its own pace up to the next step that befalls all. */
async function live(platform: Platform, lives: readonly Life[], upgrade?: () => Promise<void>): Promise<void> {
  await platform.receive(lives.map(({ project }) => project))
  const left = lives.map(life => ({ life, steps: [...life.project.steps] }))
  const goOn = async ({ life, steps }: (typeof left)[number], count: number): Promise<void> => {
    const next = steps.findIndex((step, at) => at >= count && isHostStep(step))
    for (const step of steps.splice(0, next === -1 ? steps.length : next)) await life.take(step)
  }
  await all(
    left.map(async each => {
      if (!each.life.hasEnded) await each.life.begin()
      await goOn(each, 0)
    }),
  )
  for (;;) {
    const step = left.find(({ life, steps }) => !life.hasEnded && steps.length > 0)?.steps[0]
    if (step === undefined) return
    await (step === 'reboot' ? platform.reboot() : upgrade?.())
    await all(left.map(async each => goOn(each, 1)))
  }
}

/** As `Promise.all`, but waits for all, so that no lab is in use when it is taken down. */
async function all<T>(works: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(works)
  return Promise.all(works)
}

function resultOf(hosts: number, underCompose: Life, ours: Life, released: Life | undefined): Result {
  const { project } = ours
  const isUpgraded = ({ steps }: Moment): boolean => steps.includes('upgrade')
  const back = (released?.moments ?? []).flatMap((moment, at) => {
    const [mine, theirs] = [ours.moments[at], underCompose.moments[at]]
    const hasLooked = mine !== undefined && !(ours.hasEnded && mine === ours.moments.at(-1))
    return hasLooked && theirs && !isUpgraded(moment) ? stepsBack(mine, moment, theirs) : []
  })
  // What the release had wrong may stay so until the service is changed, or take a restart to put right.
  const own = [...(released?.differences.values() ?? [])]
  const isCorrection = ({ name, subject }: Difference): boolean =>
    subject === 'restarted' &&
    own.some(each => !isUpgraded(each.moment) && each.name === name && /^(\$|files in )/.test(each.subject))
  const upgraded = own.filter(each => isUpgraded(each.moment) && !isCorrection(each))
  const found = [
    ...ours.differences.values(),
    ...back,
    ...upgraded.map(each => ({ ...each, isUpgraded: true as const })),
  ]
  const distinct = found.filter((each, at) => found.findIndex(other => keyOf(other) === keyOf(each)) === at)
  return {
    project,
    hosts,
    composeFailure: underCompose.hasEnded ? underCompose.moments.at(-1)?.output : undefined,
    moments: ours.moments,
    differences: distinct,
  }
}
