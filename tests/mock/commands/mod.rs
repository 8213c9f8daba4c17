//! The commands in situations that need neither a webhook nor the permissions of a user.

mod previews;
mod week_of_work;
