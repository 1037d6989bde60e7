/** Shrinks a failing story to the few steps and settings that it takes. */
import type { ServiceFile } from './stack-file.ts'
import type { Story } from './story.ts'

/**
 * Takes away steps, hosts, services and settings for as long as the story still fails.
 * @param fails whether a candidate fails as the original did
 */
export async function shrink(story: Story, fails: (candidate: Story) => Promise<boolean>): Promise<Story> {
  let best = story
  // Each is a pass over its candidates. The cheap cuts come first, and steps again once the files are simple.
  for (const simplify of [withoutEnd, withoutServices, withoutStep, withFewerHosts, withoutSettings, withoutStep])
    // After a success the same position holds the next candidate.
    for (let at = 0, candidate; (candidate = simplify(best)[at]) !== undefined;)
      if (await fails(candidate)) best = candidate
      else at++
  return best
}

function withoutEnd(story: Story): readonly Story[] {
  const { steps } = story
  return steps.length < 4
    ? []
    : [2, 4].map(part => ({ ...story, steps: steps.slice(0, -Math.floor(steps.length / part)) }))
}

/** The last step first. The others keep their times. */
function withoutStep(story: Story): readonly Story[] {
  return story.steps
    .map(({ afterMs }, at) => {
      const rest = story.steps.toSpliced(at, 1)
      const steps = rest.map((step, i) => (i === at ? { ...step, afterMs: afterMs + step.afterMs } : step))
      return { ...story, steps }
    })
    .reverse()
}

function withFewerHosts(story: Story): readonly Story[] {
  const { managers, workers } = story
  return [
    ...(managers > 1 ? [{ ...story, managers: 1, workers: workers + managers - 1 }] : []),
    ...(workers > 0 ? [{ ...story, workers: workers - 1 }] : []),
  ]
}

function withoutServices(story: Story): readonly Story[] {
  const names = new Set(servicesIn(story).map(({ name }) => name))
  return names.size < 2 ? [] : [...names].map(name => mapServices(story, all => all.filter(each => each.name !== name)))
}

/** A setting goes from all files at once, since a difference between two of them would be an update. */
function withoutSettings(story: Story): readonly Story[] {
  const keys = new Set(
    servicesIn(story).flatMap(service => Object.keys({ ...service, ...service.labels, ...service.extras })),
  )
  const without = (service: ServiceFile, key: string): ServiceFile =>
    JSON.parse(JSON.stringify(service, (each, value: unknown) => (each === key ? undefined : value))) as ServiceFile
  return [...keys]
    .filter(key => key !== 'name' && key !== 'image')
    .map(key => mapServices(story, all => all.map(service => without(service, key))))
}

function servicesIn(story: Story): readonly ServiceFile[] {
  const found: ServiceFile[] = []
  mapServices(story, all => (found.push(...all), all))
  return found
}

/** Changes the services of every stack file, wherever an action has one in its arguments. */
function mapServices(story: Story, change: (services: readonly ServiceFile[]) => readonly ServiceFile[]): Story {
  const revive = (key: string, value: unknown): unknown => (key === 'services' ? change(value as ServiceFile[]) : value)
  return JSON.parse(JSON.stringify(story), revive) as Story
}
