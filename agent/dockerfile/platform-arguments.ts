/** Platforms and target of a build, as far as a Dockerfile sees them. */
export interface BuildTarget {
  /** The builder's platform, such as "linux/amd64". */
  readonly buildPlatform: string
  readonly targetPlatform: string
  /** The target stage's name; '' for an unnamed last stage. */
  readonly stage: string
}

/** Variables that BuildKit defines for FROM, and for stages that declare them. */
export function platformArguments({ buildPlatform, targetPlatform, stage }: BuildTarget): ReadonlyMap<string, string> {
  const argumentsFor = (side: string, platform: string): readonly (readonly [string, string])[] => {
    const [os = 'linux', architecture = '', variant = ''] = platform.split('/')
    return [
      [`${side}PLATFORM`, platform],
      [`${side}OS`, os],
      [`${side}OSVERSION`, ''],
      [`${side}ARCH`, architecture],
      [`${side}VARIANT`, variant],
    ]
  }
  return new Map([
    ...argumentsFor('BUILD', buildPlatform),
    ...argumentsFor('TARGET', targetPlatform),
    ['TARGETSTAGE', stage || 'default'],
  ])
}
