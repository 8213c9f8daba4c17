//! Decides which version of an object is newer. Pure.
//!
//! A cache receives changes from two sources. The watch shows every change, in order. The answers
//! to the writes of this process can arrive before the watch shows the write, or long after. Three
//! rules bring both together:
//!
//! 1. An answer counts if the watch has not shown its version yet. Otherwise the watch has shown
//!    this write already, and maybe that the object was changed or deleted since.
//! 2. A change that the watch shows counts, unless a newer write was answered before.
//! 3. A new list replaces the cache, unless a newer write was answered since the list began.
//!    Versions may be lower than before, because somebody restored a backup of etcd.

use std::collections::HashMap;

use super::object::ObjectKey;

/// The known versions of one cache.
#[derive(Debug, Default)]
pub(crate) struct CacheVersions {
    /// The cache has every change up to this version.
    shown: u64,
    /// The number of lists that were requested.
    lists: u64,
    /// Own writes that the watch has not shown yet, each with the last list that was requested
    /// before its answer.
    written: HashMap<ObjectKey, (u64, OwnWrite)>,
}

#[derive(Debug)]
struct OwnWrite {
    /// The version of the object after the write, or before its deletion.
    version: u64,
    /// The uid of the object, if the write was its deletion.
    deleted: Option<Box<str>>,
}

impl OwnWrite {
    /// Returns whether the write is newer than this version of the object.
    fn is_newer_than(&self, uid: &str, version: u64) -> bool {
        self.version > version || self.deleted.as_deref() == Some(uid)
    }
}

impl CacheVersions {
    /// Records that a list is requested. The list contains all writes that were answered before.
    pub(crate) fn begin_list(&mut self) {
        self.lists += 1;
    }

    /// The write of the object that was answered since the last list was requested.
    fn last_write(&self, key: &ObjectKey) -> Option<&OwnWrite> {
        let (list, write) = self.written.get(key)?;
        (*list == self.lists).then_some(write)
    }

    /// Returns true if the cache has the object from an own write, so that its content can be
    /// incomplete.
    pub(crate) fn has_write(&self, key: &ObjectKey) -> bool {
        self.written.contains_key(key)
    }

    /// Returns whether the cache accepts this version of a listed object. A newer write of this
    /// process has priority.
    pub(crate) fn can_accept_listed(&self, key: &ObjectKey, uid: &str, version: u64) -> bool {
        let write = self.last_write(key);
        !write.is_some_and(|write| write.is_newer_than(uid, version))
    }

    /// Returns whether an object that is missing from a list is deleted. A newer write may have
    /// created the object.
    pub(crate) fn can_remove_unlisted(&self, key: &ObjectKey, list: u64) -> bool {
        self.last_write(key)
            .is_none_or(|write| write.version <= list)
    }

    /// Records the end of a list. The list shows the objects as they were at this version.
    pub(crate) fn end_list(&mut self, version: u64) {
        self.shown = version;
        self.written.retain(|_, (list, _)| *list == self.lists);
    }

    /// Records that the watch shows this version of an object. Returns true if the cache accepts
    /// the version.
    pub(crate) fn record_change(&mut self, key: &ObjectKey, uid: &str, version: u64) -> bool {
        self.shown = version;
        // The watch also runs during a list, and can be behind a write from before that list.
        let write = self.written.get(key);
        let counts = !write.is_some_and(|(_, write)| write.is_newer_than(uid, version));
        if counts {
            self.written.remove(key);
        }
        counts
    }

    /// Records that the watch shows a deletion at this version. Returns false if a newer write has
    /// created the object again.
    pub(crate) fn record_deletion(&mut self, key: &ObjectKey, version: u64) -> bool {
        self.shown = version;
        let write = self.written.get(key);
        let counts = write.is_none_or(|(_, write)| write.version <= version);
        if counts {
            self.written.remove(key);
        }
        counts
    }

    /// Records that the watch has shown every change up to this version.
    pub(crate) fn bookmark(&mut self, version: u64) {
        self.shown = version;
    }

    /// Records the answer to a write of this process. Returns true if the cache accepts this
    /// version of the object.
    pub(crate) fn record_write(&mut self, key: &ObjectKey, uid: &str, version: u64) -> bool {
        let write = self.written.get(key);
        let is_old = write.is_some_and(|(_, write)| write.is_newer_than(uid, version));
        let counts = version > self.shown && !is_old;
        if counts {
            let write = OwnWrite {
                version,
                deleted: None,
            };
            self.written.insert(key.clone(), (self.lists, write));
        }
        counts
    }

    /// Records that this process has deleted the object with this uid, which the cache still has in
    /// this version.
    pub(crate) fn delete(&mut self, key: &ObjectKey, uid: &str, version: u64) {
        let write = OwnWrite {
            version,
            deleted: Some(uid.into()),
        };
        self.written.insert(key.clone(), (self.lists, write));
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, VecDeque};

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_late_watch_undoes_no_own_write_during_a_list() {
        let key = ObjectKey::new("", "a");
        let mut versions = CacheVersions::default();
        assert!(versions.record_write(&key, "second", 10));
        versions.begin_list();
        assert!(!versions.record_change(&key, "first", 8));
        assert!(!versions.record_deletion(&key, 9));
        assert!(versions.record_change(&key, "second", 10));
    }

    /// An object: uid and version.
    type State = (u64, u64);

    /// Changes that the API server has sent, and that this process has not read yet.
    #[derive(Clone, Debug)]
    enum SentEvent {
        Changed(ObjectKey, State),
        Deleted(ObjectKey, u64),
        Bookmark(u64),
    }

    #[derive(Clone, Debug)]
    enum Step {
        /// Somebody creates or changes an object.
        Change(u8),
        /// Somebody deletes an object.
        Delete(u8),
        /// This process creates or changes an object. The answer arrives later.
        OwnWrite(u8),
        /// This process deletes an object that it sees. The answer arrives later.
        Remove(u8),
        /// The next event of the watch arrives.
        Event,
        /// An answer arrives: the first one or the last one.
        Answer(bool),
        /// The watch is lost and a list begins. This process writes so many objects before the
        /// pages arrive.
        List(u8),
        /// Somebody restores an old backup of etcd. The watch is lost.
        Restore,
    }

    fn steps() -> impl Strategy<Value = Vec<Step>> {
        let step = prop_oneof![
            (0..3_u8).prop_map(Step::Change),
            (0..3_u8).prop_map(Step::Delete),
            (0..3_u8).prop_map(Step::OwnWrite),
            (0..3_u8).prop_map(Step::Remove),
            Just(Step::Event),
            Just(Step::Event),
            Just(Step::Event),
            any::<bool>().prop_map(Step::Answer),
            (0..3_u8).prop_map(Step::List),
        ];
        proptest::collection::vec(prop_oneof![30 => step, 1 => Just(Step::Restore)], 0..60)
    }

    #[derive(Default)]
    struct World {
        stored: BTreeMap<ObjectKey, State>,
        version: u64,
        next_uid: u64,
        backup: Option<(BTreeMap<ObjectKey, State>, u64)>,
        events: VecDeque<SentEvent>,
        /// Answers to own writes; without a state, the object with that uid was deleted.
        answers: VecDeque<(ObjectKey, State, bool)>,
        versions: CacheVersions,
        cache: BTreeMap<ObjectKey, State>,
        /// The versions of each object that the cache has shown since the last restore of a backup.
        newest: BTreeMap<ObjectKey, u64>,
        deleted: Vec<u64>,
    }

    fn key(number: u8) -> ObjectKey {
        ObjectKey::new("", &number.to_string())
    }

    impl World {
        fn change(&mut self, key: &ObjectKey) -> State {
            self.version += 1;
            self.next_uid += 1;
            let uid = self.stored.get(key).map_or(self.next_uid, |(uid, _)| *uid);
            let state = (uid, self.version);
            self.stored.insert(key.clone(), state);
            self.events
                .push_back(SentEvent::Changed(key.clone(), state));
            state
        }

        fn delete(&mut self, key: &ObjectKey) {
            if self.stored.remove(key).is_some() {
                self.version += 1;
                self.events
                    .push_back(SentEvent::Deleted(key.clone(), self.version));
            }
        }

        fn show(&mut self, key: &ObjectKey, state: Option<State>) {
            let Some((uid, version)) = state else {
                self.cache.remove(key);
                return;
            };
            assert!(
                !self.deleted.contains(&uid),
                "{key} was deleted by this process"
            );
            let newest = self.newest.entry(key.clone()).or_default();
            assert!(
                version >= *newest,
                "{key} went back from {newest} to {version}"
            );
            *newest = version;
            self.cache.insert(key.clone(), (uid, version));
        }

        fn event(&mut self) {
            match self.events.pop_front() {
                Some(SentEvent::Bookmark(version)) => self.versions.bookmark(version),
                Some(SentEvent::Changed(key, (uid, version)))
                    if self.versions.record_change(&key, &uid.to_string(), version) =>
                {
                    self.show(&key, Some((uid, version)));
                }
                Some(SentEvent::Deleted(key, version))
                    if self.versions.record_deletion(&key, version) =>
                {
                    self.show(&key, None);
                }
                None | Some(SentEvent::Changed(..) | SentEvent::Deleted(..)) => {}
            }
        }

        fn answer(&mut self, last: bool) {
            let answer = if last {
                self.answers.pop_back()
            } else {
                self.answers.pop_front()
            };
            let Some((key, (uid, version), exists)) = answer else {
                return;
            };
            if exists {
                if self.versions.record_write(&key, &uid.to_string(), version) {
                    self.show(&key, Some((uid, version)));
                }
            } else if let Some((_, held)) = self.cache.get(&key).filter(|(held, _)| *held == uid) {
                self.versions.delete(&key, &uid.to_string(), *held);
                self.show(&key, None);
                self.deleted.push(uid);
            }
        }

        fn list(&mut self, writes: u8) {
            self.versions.begin_list();
            self.events.clear();
            let listed = self.stored.clone();
            let version = self.version;
            for number in 0..writes {
                let state = self.change(&key(number));
                self.answers.push_back((key(number), state, true));
                self.answer(number % 2 == 0);
            }
            for (key, (uid, at)) in &listed {
                if self.versions.can_accept_listed(key, &uid.to_string(), *at) {
                    self.show(key, Some((*uid, *at)));
                }
            }
            let missing: Vec<ObjectKey> = self
                .cache
                .keys()
                .filter(|key| !listed.contains_key(key))
                .cloned()
                .collect();
            for key in missing {
                if self.versions.can_remove_unlisted(&key, version) {
                    self.show(&key, None);
                }
            }
            self.versions.end_list(version);
        }

        fn step(&mut self, step: &Step) {
            match step {
                Step::Change(number) => drop(self.change(&key(*number))),
                Step::Delete(number) => self.delete(&key(*number)),
                Step::OwnWrite(number) => {
                    let key = key(*number);
                    let state = self.change(&key);
                    self.answers.push_back((key, state, true));
                }
                Step::Remove(number) => {
                    let key = key(*number);
                    let same = self.cache.get(&key).zip(self.stored.get(&key));
                    if let Some((held, stored)) = same
                        && held.0 == stored.0
                    {
                        self.answers.push_back((key.clone(), *held, false));
                        self.delete(&key);
                    }
                }
                Step::Event => self.event(),
                Step::Answer(last) => self.answer(*last),
                Step::List(writes) => self.list(*writes),
                Step::Restore => {
                    let (stored, version) = self.backup.take().unwrap_or_default();
                    self.stored = stored;
                    self.version = version;
                    // Connections break, so that no answer from before arrives later.
                    self.answers.clear();
                    self.newest.clear();
                    self.deleted.clear();
                    self.list(0);
                }
            }
        }
    }

    proptest! {
        #[test]
        fn a_cache_never_goes_back_and_ends_up_like_the_server(before in steps(), after in steps()) {
            let mut world = World::default();
            for step in &before {
                world.step(step);
            }
            world.backup = Some((world.stored.clone(), world.version));
            for step in &after {
                world.step(step);
            }
            while !world.events.is_empty() || !world.answers.is_empty() {
                world.event();
                world.answer(true);
            }
            world.events.push_back(SentEvent::Bookmark(world.version));
            world.event();
            prop_assert_eq!(&world.cache, &world.stored);
        }
    }

    #[test]
    fn an_answer_does_not_bring_back_a_deleted_object() {
        let mut versions = CacheVersions::default();
        versions.begin_list();
        versions.end_list(10);
        assert!(versions.record_change(&key(1), "u", 11));
        assert!(versions.record_deletion(&key(1), 12));
        assert!(
            !versions.record_write(&key(1), "u", 11),
            "the answer to the write of version 11 is late"
        );
        assert!(versions.record_write(&key(1), "v", 13));
        assert!(
            !versions.record_deletion(&key(1), 12),
            "the object exists again"
        );
    }

    #[test]
    fn a_new_list_counts_after_a_backup_of_etcd_was_restored() {
        let mut versions = CacheVersions::default();
        versions.begin_list();
        versions.end_list(1000);
        assert!(versions.record_write(&key(1), "u", 1001));
        versions.begin_list();
        assert!(versions.can_accept_listed(&key(1), "u", 500));
        versions.end_list(500);
        assert!(versions.record_change(&key(1), "u", 501));
        assert!(versions.record_write(&key(1), "u", 502));
    }
}
