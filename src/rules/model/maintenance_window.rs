//! Maintenance windows: weekly times in a time zone, such as `Sat,Sun 22:00-04:00 Europe/Berlin`.
//!
//! A window begins on its days at the first time, and ends at the second one, which can be on the
//! next day. When the clocks change, a time that does not exist means the moment of the change, and
//! a time that exists twice means the first one.

use jiff::{
    Span, Timestamp, ToSpan, Zoned,
    civil::{DateTime, Time, Weekday},
    tz::{TimeZone, TimeZoneDatabase},
};

/// The form of a valid value.
pub(crate) const ALLOWED_VALUES: &str =
    "must have windows such as \"Sat,Sun 22:00-04:00 Europe/Berlin\", separated by ';'";
/// The days as users write them, from Monday.
const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
/// The most windows, because each of them costs time when a node changes.
const MAX_WINDOWS: usize = 50;
/// The number of days in which the operator searches for the next opening. A change of the clocks
/// can remove one window.
const DAYS_AHEAD: i32 = 15;

/// One or more windows. The text of the user is parsed once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MaintenanceWindow(Vec<WeeklyWindow>);

#[derive(Clone, Debug, PartialEq, Eq)]
struct WeeklyWindow {
    /// The days on which the window begins, from Monday.
    days: [bool; 7],
    begin: Time,
    /// On the next day, unless it is after `begin`.
    end: Time,
    zone: TimeZone,
}

/// The state of a window, and when it changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WindowState {
    Open { closes: Timestamp },
    Closed { opens: Zoned },
}

impl MaintenanceWindow {
    /// Parses windows.
    ///
    /// # Errors
    /// Says which part is invalid.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let windows: Result<Vec<WeeklyWindow>, String> = text
            .split(';')
            .take(MAX_WINDOWS + 1)
            .map(WeeklyWindow::parse)
            .collect();
        let windows = windows?;
        if windows.len() > MAX_WINDOWS {
            return Err(format!("must have at most {MAX_WINDOWS} windows"));
        }
        Ok(Self(windows))
    }

    /// Returns the state at `now`: open with the closing time, or closed with the next opening
    /// time.
    pub(crate) fn state(&self, now: Timestamp) -> WindowState {
        let mut closes = None;
        let mut opens: Option<Zoned> = None;
        for window in &self.0 {
            for (begin, end) in window.periods(now) {
                if begin <= now && now < end {
                    closes = closes.max(Some(end));
                } else if now < begin
                    && opens.as_ref().is_none_or(|opens| begin < opens.timestamp())
                {
                    opens = Some(begin.to_zoned(window.zone.clone()));
                }
            }
        }
        match (closes, opens) {
            (Some(closes), _) => WindowState::Open { closes },
            (None, Some(opens)) => WindowState::Closed { opens },
            // This happens only near the latest possible timestamp.
            (None, None) => WindowState::Closed {
                opens: Timestamp::MAX.to_zoned(TimeZone::UTC),
            },
        }
    }
}

impl WeeklyWindow {
    fn parse(text: &str) -> Result<Self, String> {
        let mut words = text.split_whitespace().peekable();
        let mut days = [true; 7];
        if let Some(word) = words.next_if(|word| !word.contains(':')) {
            days = [false; 7];
            for range in word.split(',') {
                let (first, last) = range.split_once('-').unwrap_or((range, range));
                let (first, last) = day(first).zip(day(last)).ok_or_else(|| {
                    let days = DAYS.join(", ");
                    format!("{ALLOWED_VALUES}; the days are {days}, or ranges such as Mon-Fri")
                })?;
                // A range such as `Fri-Mon` continues after Sunday.
                let after_first = |day: usize| (day + 7 - first) % 7;
                for (day, is_on) in days.iter_mut().enumerate() {
                    *is_on |= after_first(day) <= after_first(last);
                }
            }
        }
        let times = words
            .next()
            .and_then(|word| word.split_once('-'))
            .and_then(|(begin, end)| {
                let is_midnight = end == "24:00";
                let end = if is_midnight {
                    Time::midnight()
                } else {
                    time(end)?
                };
                let begin = time(begin)?;
                (begin != end || is_midnight).then_some((begin, end))
            });
        let (begin, end) = times.ok_or_else(|| {
            format!("{ALLOWED_VALUES}; the times are two different ones from 00:00 to 24:00")
        })?;
        let zone = words.next().map_or(Ok(TimeZone::UTC), |name| {
            // With the database of the host, a command and the operator could disagree about a
            // window.
            TimeZoneDatabase::bundled().get(name).map_err(|_| {
                format!(
                    "{ALLOWED_VALUES}; the time zone must have a name such as Europe/Berlin or UTC"
                )
            })
        })?;
        if words.next().is_some() {
            return Err(ALLOWED_VALUES.to_owned());
        }
        Ok(Self {
            days,
            begin,
            end,
            zone,
        })
    }

    /// Returns the begin and the end of each occurrence of the window, from yesterday on.
    fn periods(&self, now: Timestamp) -> impl Iterator<Item = (Timestamp, Timestamp)> {
        let today = self.zone.to_datetime(now).date();
        let days = (-1..=DAYS_AHEAD)
            .filter_map(move |day| today.checked_add(day.days()).ok())
            .filter(|day| self.is_on(day.weekday()));
        days.filter_map(|day| {
            let is_next_day = self.end <= self.begin;
            let last = day.checked_add(Span::new().days(i32::from(is_next_day)));
            let begin = self.timestamp(day.to_datetime(self.begin))?;
            let end = self.timestamp(last.ok()?.to_datetime(self.end))?;
            (begin < end).then_some((begin, end))
        })
    }

    fn is_on(&self, day: Weekday) -> bool {
        let index = usize::try_from(day.to_monday_zero_offset()).unwrap_or_default();
        self.days.get(index) == Some(&true)
    }

    fn timestamp(&self, time: DateTime) -> Option<Timestamp> {
        let found = self.zone.to_ambiguous_timestamp(time);
        if !matches!(found.offset(), jiff::tz::AmbiguousOffset::Gap { .. }) {
            return found.earlier().ok();
        }
        // The later result is at or after the moment when the clocks change.
        let after = found.later().ok()?.checked_add(1.second()).ok()?;
        let change = self.zone.preceding(after).next()?;
        Some(change.timestamp())
    }
}

/// Parses a time such as `04:30`.
fn time(text: &str) -> Option<Time> {
    let (hours, minutes) = text.split_once(':')?;
    let number = |text: &str| {
        let is_number = text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_digit());
        is_number.then(|| text.parse::<i8>().ok()).flatten()
    };
    Time::new(number(hours)?, number(minutes)?, 0, 0).ok()
}

/// Returns the number of a day, from Monday.
fn day(text: &str) -> Option<usize> {
    DAYS.iter().position(|day| day.eq_ignore_ascii_case(text))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn at(text: &str) -> Timestamp {
        text.parse().unwrap()
    }

    /// Returns the time when the state changes, with a `-` if the window is closed.
    fn change(window: &str, now: &str) -> String {
        match MaintenanceWindow::parse(window).unwrap().state(at(now)) {
            WindowState::Open { closes } => closes.to_string(),
            WindowState::Closed { opens } => format!("-{}", opens.timestamp()),
        }
    }

    #[test]
    fn a_window_is_open_on_its_days_until_its_end() {
        // 2026-12-19 is a Saturday.
        for (window, now, expected) in [
            (
                "22:00-04:00",
                "2026-12-19T21:59:59Z",
                "-2026-12-19T22:00:00Z",
            ),
            (
                "22:00-04:00",
                "2026-12-19T22:00:00Z",
                "2026-12-20T04:00:00Z",
            ),
            (
                "22:00-04:00",
                "2026-12-20T04:00:00Z",
                "-2026-12-20T22:00:00Z",
            ),
            (
                "sat 22:00-04:00",
                "2026-12-20T03:00:00Z",
                "2026-12-20T04:00:00Z",
            ),
            (
                "Sat 22:00-04:00",
                "2026-12-20T04:00:00Z",
                "-2026-12-26T22:00:00Z",
            ),
            (
                "Mon,Wed 08:00-24:00",
                "2026-12-20T00:00:00Z",
                "-2026-12-21T08:00:00Z",
            ),
            (
                "Sun 00:00-24:00 UTC",
                "2026-12-20T12:00:00Z",
                "2026-12-21T00:00:00Z",
            ),
            (
                "Sat 22:00-04:00 Europe/Berlin",
                "2026-12-19T20:00:00Z",
                "-2026-12-19T21:00:00Z",
            ),
            (
                "Mon 01:00-02:00; Sun 03:00-04:00 Asia/Kolkata",
                "2026-12-19T12:00:00Z",
                "-2026-12-19T21:30:00Z",
            ),
        ] {
            assert_eq!(change(window, now), expected, "{window} at {now}");
        }
    }

    #[test]
    fn a_window_follows_the_change_of_the_clocks() {
        // In Berlin, 02:00 becomes 03:00 on 2026-03-29, and 03:00 becomes 02:00 on 2026-10-25.
        for (window, now, expected) in [
            (
                "Sat 22:00-04:00",
                "2026-03-28T21:00:00Z",
                "2026-03-29T02:00:00Z",
            ),
            (
                "Sun 02:30-04:00",
                "2026-03-29T00:00:00Z",
                "-2026-03-29T01:00:00Z",
            ),
            (
                "Sun 02:00-02:30",
                "2026-03-29T00:00:00Z",
                "-2026-04-05T00:00:00Z",
            ),
            (
                "Sat 22:00-02:30",
                "2026-10-24T20:00:00Z",
                "2026-10-25T00:30:00Z",
            ),
            (
                "Sat 22:00-04:00",
                "2026-10-24T20:00:00Z",
                "2026-10-25T03:00:00Z",
            ),
        ] {
            let window = format!("{window} Europe/Berlin");
            assert_eq!(change(&window, now), expected, "{window} at {now}");
        }
    }

    #[test]
    fn a_range_of_days_is_the_list_of_its_days() {
        let parse = |days| MaintenanceWindow::parse(&format!("{days} 22:00-04:00")).unwrap();
        for (range, list) in [
            ("Mon-Fri", "Mon,Tue,Wed,Thu,Fri"),
            ("fri-MON", "Fri,Sat,Sun,Mon"),
            ("Tue-Tue", "Tue"),
            ("Tue-Mon", ""),
            ("Mon-Tue,Thu,Sat-Sun", "Mon,Tue,Thu,Sat,Sun"),
        ] {
            assert_eq!(parse(range), parse(list), "{range}");
        }
    }

    #[test]
    fn an_invalid_window_is_denied_with_the_reason() {
        for (window, reason) in [
            ("", "the times are"),
            ("22:00", "the times are"),
            ("22:00-22:00", "the times are"),
            ("24:00-04:00", "the times are"),
            ("22:00-4:00", "the times are"),
            ("Saturday 22:00-04:00", "the days are Mon, Tue"),
            ("Sat, Sun 22:00-04:00", "the days are"),
            ("Mon- 22:00-04:00", "such as Mon-Fri"),
            ("Mon-Wed-Fri 22:00-04:00", "such as Mon-Fri"),
            ("22:00-04:00 Berlin", "the time zone must"),
            ("22:00-04:00 UTC please", "separated by ';'"),
            ("22:00-04:00;", "the times are"),
            (&"22:00-04:00;".repeat(60), "at most 50"),
        ] {
            let error = MaintenanceWindow::parse(window).unwrap_err();
            assert!(error.contains(reason), "{window}: {error}");
        }
    }

    const ZONES: [&str; 6] = [
        "UTC",
        "Europe/Berlin",
        "America/St_Johns",
        "Australia/Lord_Howe",
        "Asia/Kolkata",
        "Pacific/Apia",
    ];

    proptest! {
        #[test]
        fn a_window_agrees_with_the_clock_on_the_wall(
            zone in 0..ZONES.len(),
            days in 1..128_u8,
            (begin, end) in (0..1440_i64, 0..1440_i64),
            now in 1_500_000_000..2_000_000_000_i64,
        ) {
            prop_assume!(begin != end);
            let days: Vec<usize> = (0..7).filter(|day| days & (1 << day) != 0).collect();
            let names: Vec<&str> = days.iter().map(|day| DAYS[*day]).collect();
            let clock = |minutes: i64| format!("{:02}:{:02}", minutes / 60, minutes % 60);
            let text = format!("{} {}-{} {}", names.join(","), clock(begin), clock(end), ZONES[zone]);
            let window = MaintenanceWindow::parse(&text).unwrap();
            let now = Timestamp::from_second(now).unwrap();
            let is_open = |at: Timestamp| matches!(window.state(at), WindowState::Open { .. });
            match window.state(now) {
                WindowState::Open { closes } => {
                    prop_assert!(is_open(closes - 1.second()), "{text} at {now}: {closes}");
                }
                WindowState::Closed { opens } => {
                    let opens = opens.timestamp();
                    prop_assert!(opens.as_second() - now.as_second() <= 15 * 86_400);
                    prop_assert!(is_open(opens) && !is_open(opens - 1.second()), "{text} at {now}: {opens}");
                    let between = now + opens.duration_since(now) / 2;
                    prop_assert!(between >= opens || !is_open(between), "{text} at {between}");
                }
            }
            // Without a change of the clocks nearby, the times of the day decide.
            let zone = TimeZone::get(ZONES[zone]).unwrap();
            let offset = |hours: i64| zone.to_offset(now + hours.hours());
            if [-25, 0, 25].map(offset).iter().all(|other| *other == offset(0)) {
                let local = zone.to_datetime(now);
                let minute = i64::from(local.hour()) * 60 + i64::from(local.minute());
                let today = usize::try_from(local.weekday().to_monday_zero_offset()).unwrap();
                let began_today = days.contains(&today);
                let began_yesterday = days.contains(&((today + 6) % 7));
                let expected = if begin < end {
                    began_today && (begin..end).contains(&minute)
                } else {
                    (began_today && minute >= begin) || (began_yesterday && minute < end)
                };
                prop_assert_eq!(is_open(now), expected, "{} at {}", text, local);
            }
        }
    }
}
