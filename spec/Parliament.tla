------------------------------ MODULE Parliament ------------------------------
(***************************************************************************)
(* The protocol of this repository: the protocol of L. Lamport,            *)
(* The Part-Time Parliament (section numbers below are of that paper),     *)
(* with the rules that this design adds to it: legislators with            *)
(* incarnations, a roll that depends on the number of the decree,          *)
(* readmission after amnesia, LastVotes with passedTo, and passing learnt  *)
(* by "passed up to n, said in ballot b".                                  *)
(*                                                                         *)
(* Conventions.  Nothing that was said is ever taken back: the variables   *)
(* owner, lv, prop, voted, said and learned only grow, so every message    *)
(* may be lost (never acted on), late, repeated or reordered.  A legislator*)
(* is a pair <<name, incarnation>>; the per-name variables hold what the   *)
(* ledger and the slips of the PRESENT incarnation hold.                   *)
(*                                                                         *)
(* Ballots are 1..MaxBal, and the owner of each is decided when it is      *)
(* first tried; every order of (round, legislator) pairs is one such       *)
(* assignment, so this covers them all and lets names be permuted.         *)
(*                                                                         *)
(* Faults switches planted mistakes on (m...) and readings of the design   *)
(* under which it is not safe (w...).  Faults = {} is the design with the  *)
(* amendments of README.md.                                                *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets, TLC

CONSTANTS
  Names,       \* names of priests, with or without a seat
  Founders,    \* names on the roll of decree 0, incarnation 1
  NoName,      \* not a name
  MaxN,        \* decree numbers 1..MaxN
  MaxBal,      \* ballot numbers 1..MaxBal
  Alpha,       \* roll(n) is set by the decrees up to n - Alpha  (3.3.6)
  MaxWipe,     \* how often a ledger may be lost
  MaxCrash,    \* how often a priest may stop and start again
  Ops,         \* which decrees about the roll: subset of {"r", "x", "a", "s"} = readmit, remove, add, set all seats
  ReAnswer,    \* TRUE: a NextBallot is answered again and again while nextBal = b
  PageRule,    \* "single", "number" or "range": when a LastVote in pages counts
  OwnPromise,  \* TRUE: a president that promises a higher ballot stops presiding
  Faults       \* subset of {"m1", ..., "m8", "w1", "w2", "w4"}

VARIABLES
  \* durable, per name, of its present incarnation
  inc, tried, nextBal, vote, passed,
  \* volatile (slips of paper)
  pres, mine,
  \* set when a ledger was put back from a copy and a peer has said so (w4 only)
  doubt,
  \* what has been said, for ever
  owner, lv, prop, voted, said, learned,
  \* bounds
  wipes, crashes

vars == <<inc, tried, nextBal, vote, passed, pres, mine, doubt,
          owner, lv, prop, voted, said, learned, wipes, crashes>>

Numbers == 1..MaxN
Ballots == 1..MaxBal
Top     == MaxBal + 1          \* in a LastVote: not a vote but a decree known to be passed
None    == <<"-", NoName, 0>>  \* no decree
NoVote  == <<0, None>>
NoOwner == <<NoName, 0, 0>>
Is(f)   == f \in Faults

\* A decree is a triple. A plain decree carries the ballot that thought of it, so two free
\* choices are never equal by accident; the era tells two free choices of one ballot apart.
Era      == IF Is("m1") \/ Is("m8") THEN wipes + crashes ELSE 0
Plain(b) == <<"p", NoName, 10 * b + Era>>

Max(S) == CHOOSE m \in S : \A k \in S : k <= m
Majority(S, R) == 2 * Cardinality(S \cap R) > Cardinality(R)

(***************************************************************************)
(* The roll (3.3.6).  Who counts for decree n is set by the law as of      *)
(* decree n - Alpha; readmission at m puts the new incarnation on the roll *)
(* for decrees from m + Alpha on.                                          *)
(***************************************************************************)
Roll0 == Founders \X {1}

Apply(R, d) ==
  CASE d[1] = "r" -> IF \E l \in R : l[1] = d[2] /\ l[2] < d[3]
                     THEN {l \in R : l[1] # d[2]} \cup {<<d[2], d[3]>>} ELSE R
    [] d[1] = "a" -> IF \E l \in R : l[1] = d[2] THEN R ELSE R \cup {<<d[2], d[3]>>}
    [] d[1] = "x" -> IF Cardinality(R) > 1 THEN {l \in R : l[1] # d[2]} ELSE R
    [] d[1] = "s" -> d[3]   \* any number of seats at once; the two rolls need have nobody in common
    [] OTHER      -> R

After(p, k) == LET r[i \in 0..MaxN] == IF i = 0 THEN Roll0 ELSE Apply(r[i-1], p[i])
               IN  r[k]

Minus(n, k) == IF n > k THEN n - k ELSE 0

\* roll(n) as read from the passed decrees p.
\* m5: a readmitted legislator counts at once, for decrees before m + Alpha too.
Roll(p, n) == After(p, IF Is("m5") THEN n - 1 ELSE Minus(n, Alpha))

\* The number up to which all is passed, from a function of passed decrees.
UpTo(p) == Max({k \in 0..MaxN : \A i \in 1..k : p[i] # None})
Law(x)  == UpTo(passed[x])

Leg(x) == <<x, inc[x]>>

\* A priest knows itself to be on a roll: only then it promises, votes or stands.
Seated(x) == \E k \in 0..Law(x) : Leg(x) \in After(passed[x], k)

(***************************************************************************)
\* LastVotes for a ballot that no one can conduct any more are never used again and are dropped
\* (to save states; kept where a fault lets a ballot be taken up again).
Keep == Is("m1") \/ Is("m8")
Drop(x) == IF pres[x] = 0 \/ Keep THEN lv ELSE [lv EXCEPT ![pres[x]] = {}]
Conducted(b) == Keep \/ (owner[b] # NoOwner /\ inc[owner[b][1]] = owner[b][2] /\ pres[owner[b][1]] = b)

Init ==
  /\ inc     = [x \in Names |-> 1]
  /\ tried   = [x \in Names |-> 0]
  /\ nextBal = [x \in Names |-> 0]
  /\ vote    = [x \in Names |-> [n \in Numbers |-> NoVote]]
  /\ passed  = [x \in Names |-> [n \in Numbers |-> None]]
  /\ pres    = [x \in Names |-> 0]
  /\ mine    = [x \in Names |-> {}]
  /\ doubt   = [x \in Names |-> FALSE]
  /\ owner   = [b \in Ballots |-> NoOwner]
  /\ lv      = [b \in Ballots |-> {}]
  /\ prop    = [b \in Ballots |-> [n \in Numbers |-> {}]]
  /\ voted   = [b \in Ballots |-> [n \in Numbers |-> {}]]
  /\ said    = [b \in Ballots |-> 0]
  /\ learned = {}
  /\ wipes = 0 /\ crashes = 0

(***************************************************************************)
(* Step 1 (2.3, 3.1).  lastTried is durable before NextBallot is sent; the *)
(* ballot is above it.  One NextBallot for all decrees after the           *)
(* president's passed number.  (That number is not in the model except for *)
(* m2: a president never proposes what its own law has, so leaving votes   *)
(* up to it out of the answers takes away nothing that is used.)           *)
(***************************************************************************)
Begin(x, b) ==
  /\ Seated(x) /\ ~doubt[x]
  /\ b > tried[x]
  /\ owner[b] = NoOwner \/ (owner[b][1] = x /\ owner[b][2] = inc[x])
  /\ tried' = [tried EXCEPT ![x] = b]
  /\ pres'  = [pres EXCEPT ![x] = b]
  /\ mine'  = [mine EXCEPT ![x] = {}]
  /\ owner' = [owner EXCEPT ![b] = <<x, inc[x], IF Is("m2") THEN Law(x) ELSE 0>>]
  /\ said'  = [said EXCEPT ![b] = Max({@, Law(x)})]
  /\ lv' = Drop(x)
  /\ UNCHANGED <<inc, nextBal, vote, passed, doubt, prop, voted, learned, wipes, crashes>>

(***************************************************************************)
(* Step 2.  The promise covers every decree.  A LastVote says passedTo:    *)
(* all up to there is passed; it lists no votes up to there (the pages may *)
(* be cut: only the law as of passedTo is left), and above it the decrees  *)
(* known to be passed and, for the rest, votes of ballots below b.  It is  *)
(* made only while nextBal = b.                                            *)
(* A page is <<legislator, passedTo, entries, page, last>>.                *)
(***************************************************************************)
Entry(x, b, n) == IF n <= Law(x) THEN NoVote
                  ELSE IF passed[x][n] # None THEN <<Top, passed[x][n]>>
                  ELSE IF vote[x][n][1] < b THEN vote[x][n] ELSE NoVote

Pages(x, b) ==
  LET e(n) == Entry(x, b, n)
      E    == {n \in Numbers : e(n) # NoVote}
      pt   == IF Is("m4") THEN 0 ELSE Law(x)   \* m4: silence about what was cut
      only(n) == [i \in Numbers |-> IF i = n THEN e(n) ELSE NoVote]
      rank(n) == Cardinality({i \in E : i <= n})
  IN IF PageRule = "range"  \* a page names the numbers it speaks for: here one each
     THEN {<<Leg(x), pt, only(n), n, FALSE>> : n \in (Law(x)+1)..MaxN}
     ELSE IF PageRule = "number" /\ E # {}   \* page 1, 2, ... of one entry each
     THEN {<<Leg(x), pt, only(n), rank(n), rank(n) = Cardinality(E)>> : n \in E}
     ELSE {<<Leg(x), pt, [n \in Numbers |-> e(n)], 1, TRUE>>}

Yields(x, b) == OwnPromise /\ pres[x] # 0 /\ pres[x] < b

Promise(x, b) ==
  /\ Seated(x)
  /\ owner[b] # NoOwner
  /\ \/ b > nextBal[x]
     \/ b = nextBal[x] /\ (ReAnswer \/ \A p \in lv[b] : p[1] # Leg(x))
  /\ nextBal' = [nextBal EXCEPT ![x] = b]
  /\ LET kept == IF Yields(x, b) THEN Drop(x) ELSE lv
     IN  lv' = IF Conducted(b) THEN [kept EXCEPT ![b] = @ \cup Pages(x, b)] ELSE kept
  /\ IF Yields(x, b)
     THEN pres' = [pres EXCEPT ![x] = 0] /\ mine' = [mine EXCEPT ![x] = {}]
     ELSE UNCHANGED <<pres, mine>>
  /\ UNCHANGED <<inc, tried, vote, passed, doubt, owner, prop, voted, said, learned, wipes, crashes>>

(***************************************************************************)
(* Step 3 (B3 per number, 3.1).  A president proposes n only when its own  *)
(* law has reached n - Alpha and it holds, for its present ballot,         *)
(* LastVotes covering n from a majority of roll(n); it proposes nothing up *)
(* to the largest passedTo it has heard.  S is the set of pages that it    *)
(* holds; each S is tried, so having heard less is covered too.            *)
(***************************************************************************)
Whole(S, n) ==   \* every LastVote in S has all its pages in
  \A l \in {p[1] : p \in S} :
    LET P == {p \in S : p[1] = l}
    IN IF PageRule = "range" THEN \E p \in P : p[4] = n
       ELSE /\ {p[4] : p \in P} = 1..Cardinality(P)
            /\ \A p \in P : p[5] <=> p[4] = Cardinality(P)

Free(x, n, b) ==
  {Plain(b)} \cup
  IF n = MaxN THEN {}    \* no roll within the model could depend on it
  ELSE LET now == After(passed[x], Law(x)) IN
       (IF "r" \in Ops THEN {<<"r", y, inc[y]>> : y \in {z \in Names : inc[z] > 1 /\ Leg(z) \notin now}} ELSE {})
    \cup (IF "x" \in Ops THEN {<<"x", y, 0>> : y \in {z \in Names : Leg(z) \in now}} ELSE {})
    \cup (IF "a" \in Ops THEN {<<"a", y, inc[y]>> : y \in {z \in Names : \A l \in now : l[1] # z}} ELSE {})
    \cup (IF "s" \in Ops THEN {<<"s", NoName, S>> : S \in (SUBSET {Leg(y) : y \in Names}) \ {{}, now}} ELSE {})

QuorumRoll(x, n, b) == IF Is("m2") THEN Roll(passed[x], owner[b][3] + 1)  \* m2: the old roll only
                       ELSE Roll(passed[x], n)

Propose(x, n) ==
  LET b == pres[x]
      R == QuorumRoll(x, n, b)
  IN
  /\ b # 0
  /\ Law(x) >= Minus(n, Alpha) \/ Is("m7")    \* m7: by the roll it happens to know
  /\ passed[x][n] = None
  /\ n \notin mine[x]
  /\ \E S \in SUBSET {p \in lv[b] : p[1] \in R /\ p[2] < n} :
       /\ Majority({p[1] : p \in S}, R)
       /\ Whole(S, n)
       /\ LET best == Max({p[3][n][1] : p \in S})
              old  == {p[3][n][2] : p \in {q \in S : q[3][n][1] = best}}
          IN /\ best # Top                     \* it is passed: written, not proposed
             /\ \E d \in (IF best = 0 THEN Free(x, n, b) ELSE old) :
                  prop' = [prop EXCEPT ![b][n] = @ \cup {d}]
  /\ mine' = [mine EXCEPT ![x] = @ \cup {n}]
  /\ UNCHANGED <<inc, tried, nextBal, vote, passed, pres, doubt, owner, lv, voted, said, learned, wipes, crashes>>

(***************************************************************************)
(* Step 4.  A vote is given for b >= nextBal, raising nextBal in the same  *)
(* write.  Rolls decide whom a president counts, not for what a seated     *)
(* priest votes.                                                           *)
(***************************************************************************)
Vote(x, b, n) ==
  /\ Seated(x) /\ ~doubt[x]
  /\ b >= nextBal[x]
  /\ vote[x][n][1] < b
  /\ \E d \in prop[b][n] :
       /\ vote'  = [vote EXCEPT ![x][n] = <<b, d>>]
       /\ voted' = [voted EXCEPT ![b][n] = @ \cup {<<Leg(x), d>>}]
  /\ nextBal' = [nextBal EXCEPT ![x] = b]
  /\ IF Yields(x, b)
     THEN pres' = [pres EXCEPT ![x] = 0] /\ mine' = [mine EXCEPT ![x] = {}] /\ lv' = Drop(x)
     ELSE UNCHANGED <<pres, mine, lv>>
  /\ UNCHANGED <<inc, tried, passed, doubt, owner, prop, said, learned, wipes, crashes>>

(***************************************************************************)
(* Learning.  A president that learns for a number another decree than it  *)
(* proposed in its ballot resigns before it says anything more (w1: it     *)
(* does not).  Otherwise it may from now on say, in its ballot, "passed up *)
(* to" the number that its law has reached.                                *)
(***************************************************************************)
Learn(x, n, d) ==
  LET p == [passed[x] EXCEPT ![n] = d]
      b == pres[x]
      against == b # 0 /\ n \in mine[x] /\ d \notin prop[b][n]
  IN /\ passed[x][n] = None
     /\ passed'  = [passed EXCEPT ![x] = p]
     /\ learned' = learned \cup {<<n, d>>}
     /\ IF against /\ ~Is("w1")
        THEN /\ pres' = [pres EXCEPT ![x] = 0]
             /\ mine' = [mine EXCEPT ![x] = {}]
             /\ lv' = Drop(x)
             /\ UNCHANGED said
        ELSE /\ UNCHANGED <<pres, mine, lv>>
             /\ said' = IF b = 0 THEN said ELSE [said EXCEPT ![b] = Max({@, UpTo(p)})]
     /\ UNCHANGED <<inc, tried, nextBal, vote, doubt, owner, prop, voted, wipes, crashes>>

\* Step 5: the president counts votes of its present ballot from a majority of roll(n).
Pass(x, n) ==
  LET b == pres[x] IN
  /\ b # 0 /\ n \in mine[x]
  /\ \E d \in prop[b][n] :
       /\ Majority({w[1] : w \in {u \in voted[b][n] : u[2] = d}}, Roll(passed[x], n))
       /\ Learn(x, n, d)

\* Step 6, and catching up by pages or by the law as of n: any priest may be told what any priest has
\* learnt, with the decree itself.
Told(x, n) == \E t \in learned : t[1] = n /\ Learn(x, n, t[2])

\* "Passed up to n", said in ballot b, makes passed only decrees for which the hearer's own vote is
\* of ballot b.  (m3: by number, whatever the ballot of the vote.)
Heard(x, b, n) ==
  /\ n <= said[b]
  /\ IF Is("m3") THEN vote[x][n][1] # 0 ELSE vote[x][n][1] = b
  /\ Learn(x, n, vote[x][n][2])

(***************************************************************************)
(* Stopping and starting.  The ledger is kept; slips are lost, and the     *)
(* passed number may fall back (it is written when idle).  No ballot of    *)
(* before is continued (m8: it is).                                        *)
(***************************************************************************)
Crash(x) ==
  /\ crashes < MaxCrash
  /\ crashes' = crashes + 1
  /\ pres' = IF Is("m8") THEN pres ELSE [pres EXCEPT ![x] = 0]
  /\ mine' = [mine EXCEPT ![x] = {}]
  /\ \E k \in 0..MaxN : passed' = [passed EXCEPT ![x] = [n \in Numbers |-> IF n <= k THEN @[n] ELSE None]]
  /\ lv' = Drop(x)
  /\ UNCHANGED <<inc, tried, nextBal, vote, doubt, owner, prop, voted, said, learned, wipes>>

(***************************************************************************)
(* Amnesia (3.3.5).  The ledger is gone or in doubt: the next incarnation, *)
(* which was never used before, with nothing.                              *)
(*   m1: the incarnation is no part of the name, it acts at once.          *)
(*   m6: the promise is lost, all else is mended, it acts at once.         *)
(*   w2: the next incarnation is counted from what one peer's law says.    *)
(*   w4: the folder is an old copy (here: empty); a peer's word puts it in *)
(*       doubt before it votes, but not before it promises.                *)
(***************************************************************************)
Wipe(x) ==
  /\ wipes < MaxWipe
  /\ wipes' = wipes + 1
  /\ \E k \in (IF Is("m1") \/ Is("m6") \/ Is("w4") THEN {inc[x]}
               ELSE IF Is("w2")
               THEN {1 + Max({0} \cup {l[2] : l \in {r \in After(passed[y], Law(y)) : r[1] = x}}) : y \in Names \ {x}}
               ELSE {inc[x] + 1}) :
       inc' = [inc EXCEPT ![x] = k]
  /\ nextBal' = [nextBal EXCEPT ![x] = IF Is("m6") THEN Max({vote[x][n][1] : n \in Numbers}) ELSE 0]
  /\ IF Is("m6") THEN UNCHANGED <<tried, vote, passed>>
     ELSE /\ tried'  = [tried EXCEPT ![x] = 0]
          /\ vote'   = [vote EXCEPT ![x] = [n \in Numbers |-> NoVote]]
          /\ passed' = [passed EXCEPT ![x] = [n \in Numbers |-> None]]
  /\ pres'  = [pres EXCEPT ![x] = 0]
  /\ mine'  = [mine EXCEPT ![x] = {}]
  /\ doubt' = [doubt EXCEPT ![x] = Is("w4")]
  /\ lv' = Drop(x)
  /\ UNCHANGED <<owner, prop, voted, said, learned, crashes>>

Next ==
  \E x \in Names :
    \/ \E b \in Ballots : Begin(x, b) \/ Promise(x, b)
    \/ \E n \in Numbers : Propose(x, n) \/ Pass(x, n) \/ Told(x, n)
    \/ \E b \in Ballots, n \in Numbers : Vote(x, b, n) \/ Heard(x, b, n)
    \/ Crash(x) \/ Wipe(x)

Spec == Init /\ [][Next]_vars

(***************************************************************************)
(* Properties                                                              *)
(***************************************************************************)
\* Agreement, across all incarnations and rolls, over all that anyone ever learnt.
Agreement == \A s, t \in learned : s[1] = t[1] => s = t

\* The decrees as passed (well defined when Agreement holds), and the true roll(n).
Decree(n) == IF \E t \in learned : t[1] = n THEN (CHOOSE t \in learned : t[1] = n)[2] ELSE None
AllPassed == [n \in Numbers |-> Decree(n)]
TrueRoll(n) == After(AllPassed, Minus(n, Alpha))
RollKnown(n) == UpTo(AllPassed) >= Minus(n, Alpha)
VotersOf(b, n, d) == {w[1] : w \in {u \in voted[b][n] : u[2] = d}}
Chosen(b, n, d) == RollKnown(n) /\ Majority(VotersOf(b, n, d), TrueRoll(n))

\* The same one step earlier: no two decrees with a majority of votes, learnt or not.
ChosenAgree == \A n \in Numbers, b, c \in Ballots :
                 \A d \in prop[b][n], e \in prop[c][n] :
                   Chosen(b, n, d) /\ Chosen(c, n, e) => d = e

\* Held by a majority (3.2.2): nothing is learnt before a majority of roll(n) has voted for it in one ballot.
Held == \A t \in learned : \E b \in Ballots :
          t[2] \in prop[b][t[1]] /\ Majority(VotersOf(b, t[1], t[2]), TrueRoll(t[1]))

\* Validity: what is learnt was proposed, and by a ballot that was free to or bound to.
Validity == \A t \in learned : \E b \in Ballots : t[2] \in prop[b][t[1]] /\ owner[b] # NoOwner

\* B1: one ballot, one decree per number.
B1 == \A b \in Ballots, n \in Numbers : Cardinality(prop[b][n]) <= 1

\* B2 and B3 together: for each decree proposed in b, and each earlier ballot c, a majority of roll(n)
\* either voted for the same decree in c or never voted and never will vote in c.
Gone(l) == inc[l[1]] > l[2]
Never(l, c, n) == /\ \A w \in voted[c][n] : w[1] # l
                  /\ Gone(l) \/ (inc[l[1]] = l[2] /\ nextBal[l[1]] > c)
B3 == \A b \in Ballots, n \in Numbers : \A d \in prop[b][n], c \in 1..(b-1) :
        Majority({l \in TrueRoll(n) : <<l, d>> \in voted[c][n] \/ Never(l, c, n)}, TrueRoll(n))

\* No president proposes over a passed decree: above a ballot in which n was chosen there is only that decree.
NotOver == \A n \in Numbers, b \in Ballots, c \in Ballots : c < b =>
             \A d \in prop[c][n], e \in prop[b][n] : Chosen(c, n, d) => d = e

\* Whoever promised or voted had a seat: founder, or readmitted or added by a passed decree.
SeatedOnly ==
  LET seats == Roll0 \cup {<<t[2][2], t[2][3]>> : t \in {u \in learned : u[2][1] \in {"r", "a"}}}
                     \cup UNION {t[2][3] : t \in {u \in learned : u[2][1] = "s"}}
  IN \A b \in Ballots : /\ \A p \in lv[b] : p[1] \in seats
                        /\ \A n \in Numbers : \A w \in voted[b][n] : w[1] \in seats

\* One roll for each number, whoever reads it.
RollsAgree == \A x, y \in Names, n \in Numbers :
   (Law(x) >= Minus(n, Alpha) /\ Law(y) >= Minus(n, Alpha)) => Roll(passed[x], n) = Roll(passed[y], n)

Types ==
  /\ \A x \in Names : inc[x] \in 1..(MaxWipe + 1) /\ tried[x] \in 0..MaxBal /\ nextBal[x] \in 0..MaxBal
                      /\ pres[x] \in 0..MaxBal /\ mine[x] \subseteq Numbers
                      /\ (pres[x] # 0 => pres[x] = tried[x])
                      /\ \A n \in Numbers : vote[x][n][1] <= nextBal[x] \/ Is("m6")
  /\ \A b \in Ballots : said[b] \in 0..MaxN

Symmetry == Permutations(Founders) \* sound: no constant tells founders apart, and Max chooses among numbers only

\* Narrowings, to reach a deep counterexample sooner; used as CONSTRAINT with faults only.
NarrowPages == LET k(n) == Cardinality(voted[1][n]) IN
               /\ prop[2][1] = {} /\ prop[2][3] = {} /\ k(3) <= 1 /\ k(2) <= 2 /\ k(1) <= 2
               /\ \A t \in learned : t[1] = 1
               /\ \A b \in Ballots : Cardinality({p[1] : p \in lv[b]}) <= 2
               /\ prop[1][2] # {} => prop[1][1] # {}
               /\ prop[1][3] # {} => prop[1][2] # {}
               /\ voted[1][1] # {} => prop[1][3] # {}
               /\ voted[1][2] # {} => k(1) = 2
               /\ voted[1][3] # {} => k(2) = 2
               /\ owner[2] # NoOwner => k(3) = 1
NarrowFive == /\ Cardinality(voted[1][1]) <= 1 /\ Cardinality(voted[2][1]) <= 3
              /\ \A b \in Ballots : Cardinality(lv[b]) <= 3
              /\ owner[1] = NoOwner => owner[2] = NoOwner
              /\ \A x \in Names : nextBal[x] = 2 => pres[x] # 1
NarrowOrder == owner[1] = NoOwner => owner[2] = NoOwner

NarrowRoll == /\ NarrowOrder /\ prop[2][1] = {}
              /\ \A d \in prop[1][1] : d[1] = "r"
              /\ owner[2] # NoOwner => owner[1][1] # owner[2][1]
              /\ \A b \in Ballots : owner[b] # NoOwner => inc[owner[b][1]] = 1

\* Ballot 1 replaces all seats with its first decree.
NarrowSwap == /\ NarrowOrder
              /\ \A d \in prop[1][1] : d[1] = "s" /\ d[3] = (Names \ Founders) \X {1}
              /\ prop[2][1] \subseteq prop[1][1]

\* Reached at all?  Each is checked as an invariant that must FAIL (a witness that a model is not empty).
NeverReadmittedVote == \A b \in Ballots, n \in Numbers : \A w \in voted[b][n] : w[1][2] = 1
NeverDecidedWithoutFounders == \A t \in learned : TrueRoll(t[1]) \cap Roll0 # {}
NeverAllPassed == ~(\A n \in Numbers : \E t \in learned : t[1] = n)
NeverDecidedByNew == \A t \in learned : \A b \in Ballots :
    ~(Chosen(b, t[1], t[2]) /\ ~Majority({l \in VotersOf(b, t[1], t[2]) : l[2] = 1}, TrueRoll(t[1])))
=============================================================================
