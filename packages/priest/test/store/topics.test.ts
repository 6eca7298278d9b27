import type { Change } from '@paxon/law'
import type { Topic } from '@paxon/wire'
import * as fc from 'fast-check'
import { encodeChanges, TopicIndex } from '../../src/store/topics.ts'

const text = fc.constantFrom('a', 'ab', 'abc', 'b', 'ba', 'é', '😀', '😀a')
const topic: fc.Arbitrary<Topic> = fc.oneof(
  fc.record({ key: text }),
  fc.record({ prefix: fc.oneof(fc.constant(''), text) }),
  fc.record({ lock: text }),
)
const change: fc.Arbitrary<Change> = fc.oneof(
  fc.record({ key: text, value: fc.option(fc.string()), version: fc.nat() }),
  fc.record({ lock: text, holders: fc.constant([{ token: 3, value: '', lease: 2 }]) }),
)

function concerns(topic: Topic, change: Change): boolean {
  if ('lock' in change) return 'lock' in topic && topic.lock === change.lock
  if ('key' in topic) return topic.key === change.key
  return 'prefix' in topic && change.key.startsWith(topic.prefix)
}

test('each member gets exactly the changes that concern its topic, in one body', async () => {
  await fc.assert(
    fc.property(fc.array(topic), fc.array(fc.nat()), fc.array(change, { minLength: 1 }), (topics, removed, changes) => {
      const index = new TopicIndex<number>()
      for (const [member, of] of topics.entries()) index.add(of, member)
      const gone = new Set(removed.filter((member) => member < topics.length))
      for (const member of gone) index.remove(topics[member] as Topic, member)
      const got = new Map<number, string>()
      index.distribute(changes, (member, body) => {
        expect(got.has(member)).toBe(false)
        got.set(member, Buffer.from(body()).toString())
      })
      const expected = topics.flatMap((of, member): [number, string][] => {
        const own = changes.filter((each) => concerns(of, each))
        return own.length === 0 || gone.has(member) ? [] : [[member, Buffer.from(encodeChanges(own)).toString()]]
      })
      expect([...got].sort(([a], [b]) => a - b)).toEqual(expected)
    }),
  )
})
