const MIB = 2 ** 20
/** The largest semi-space that Node chooses by itself, MiB. The young generation has three of them. */
const SEMI_SPACE_MIB = 32

export interface HeapFacts {
  /** V8's `heap_size_limit`, which is that of both generations together. */
  readonly limitBytes: number
  /** Memory of the container, or else of the machine. */
  readonly memoryBytes: number
  /** NODE_OPTIONS, and then Node's own arguments. */
  readonly flags: string
  /** The limit of a worker thread. */
  readonly workerMiB?: number | undefined
}

/**
 * Estimates the size limit of V8's old generation, the part of the heap that holds long-lived data. V8 reports only the
 * total, which includes the young generation (up to 96 MiB). The flags are not reliable either, since a
 * program can change NODE_OPTIONS after starting. So this tries each possible setting, and takes the first that is
 * consistent with the total.
 */
export function oldGenerationBytes({ limitBytes, memoryBytes, flags, workerMiB = 0 }: HeapFacts): number {
  const given = [...flags.replaceAll('_', '-').matchAll(/--max-([a-z-]{1,30})[= ]"?([\d.]+)/g)]
  const flag = (name: string) => Number(given.findLast((match) => match[1] === name)?.[2] ?? 0)
  const youngMax = 3 * MIB * 2 ** Math.ceil(Math.log2(flag('semi-space-size') || SEMI_SPACE_MIB))
  const byDefault = (mostMiB: number) => Math.min(Math.max(memoryBytes / 2, 256 * MIB), mostMiB * MIB)
  const settings = [
    (flag('old-space-size-percentage') * memoryBytes) / 100,
    flag('old-space-size') * MIB,
    workerMiB * MIB,
    byDefault(2_048),
    byDefault(4_096),
  ]
  const explains = (bytes: number) => bytes > 0 && bytes < limitBytes && limitBytes - bytes <= youngMax + MIB
  return Math.floor(settings.find(explains) ?? limitBytes - Math.min(youngMax, limitBytes / 4))
}
